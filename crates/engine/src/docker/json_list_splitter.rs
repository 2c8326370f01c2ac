//! Splits a JSON list into entries while it arrives, so that a long list never has to be held in memory.

/// The maximum size of one entry, in bytes. The engine accepts configs of 1 MB, and base64 makes them a third longer.
const MOST: usize = 4 << 20;

/// An incremental parser that finds where each object in a JSON list starts and ends.
#[derive(Debug, Default)]
pub(super) struct JsonListSplitter {
    /// The number of open brackets and braces. Between two entries, the depth is 1.
    depth: usize,
    in_string: bool,
    is_escaped: bool,
    entry: Vec<u8>,
}

impl JsonListSplitter {
    /// Consumes the next chunk of the list, and calls `pass_on` with each complete entry. An oversized entry is
    /// truncated, so it is not valid JSON.
    pub(super) fn take(&mut self, part: &[u8], mut pass_on: impl FnMut(&[u8])) {
        for byte in part {
            if self.depth > 1 && self.entry.len() < MOST {
                self.entry.push(*byte);
            }
            if self.in_string {
                self.in_string = self.is_escaped || *byte != b'"';
                self.is_escaped = !self.is_escaped && *byte == b'\\';
                continue;
            }
            match byte {
                b'"' => self.in_string = true,
                b'[' | b'{' => {
                    self.depth += 1;
                    if self.depth == 2 {
                        self.entry.push(*byte);
                    }
                }
                b']' | b'}' => {
                    self.depth = self.depth.saturating_sub(1);
                    if self.depth == 1 {
                        pass_on(&self.entry);
                        self.entry.clear();
                    }
                }
                _ => {}
            }
        }
    }

    /// True if the input so far has no unclosed bracket or string. `null` counts as a complete, empty list.
    pub(super) fn is_complete(&self) -> bool {
        self.depth == 0 && !self.in_string
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_come_out_whole_whatever_the_parts() {
        let list = br#"[{"a":"]}\"{","b":[1,{"c":2}]} , {"d":"\\"},{}]"#;
        for size in [1, 2, 3, 7, list.len()] {
            let (mut splitter, mut found) = (JsonListSplitter::default(), Vec::new());
            for part in list.chunks(size) {
                splitter.take(part, |entry| found.push(String::from_utf8(entry.to_vec()).unwrap()));
            }
            assert_eq!(found, [r#"{"a":"]}\"{","b":[1,{"c":2}]}"#, r#"{"d":"\\"}"#, "{}"], "{size}");
            assert!(splitter.is_complete());
        }
        let mut cut = JsonListSplitter::default();
        cut.take(&list[..list.len() - 1], |_| ());
        assert!(!cut.is_complete());
    }
}
