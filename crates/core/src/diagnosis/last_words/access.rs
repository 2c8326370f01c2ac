//! The request that a line of an access log reports.

use std::sync::LazyLock;

use regex::Regex;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Request {
    /// The method and the path, without the query; empty if the line has only a status.
    pub target: String,
    pub status: u16,
}

impl Request {
    pub(super) fn has_failed(&self) -> bool {
        self.status >= 500
    }

    /// Returns the target without the segments of its path that may be ids.
    pub(super) fn route(&self) -> String {
        let segments = self.target.split('/').filter(|segment| !segment.contains(|c: char| c.is_ascii_digit()));
        segments.collect::<Vec<_>>().join("/")
    }
}

struct Patterns {
    /// The formats that have all three in a fixed order.
    whole: [Regex; 2],
    status: Regex,
    method: Regex,
    path: Regex,
}

const METHOD: &str = r"\b(?<method>GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)\b";
const PATH: &str = r"(?<path>/[!#-+\--9:;=@-~]*)";
const STATUS: &str = r"(?<status>[1-5][0-9]{2})";

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let regex = |pattern: String| Regex::new(&format!("(?-u){pattern}")).ok();
    Some(Patterns {
        whole: [
            regex(format!(r#"{METHOD} +{PATH}[!-~]*(?: HTTP/[0-9.]+\\?"?)? +(?:[=-]>? )?{STATUS}(?:$|[ ,"\\])"#))?,
            regex(format!(r#"\| *{STATUS} *\|(?u:.)*\| *{METHOD} +"{PATH}"#))?,
        ],
        status: regex(format!(r#"(?:(?i:status(?:_?code)?)[=:" ]+|Completed ){STATUS}\b"#))?,
        method: regex(METHOD.to_owned())?,
        path: regex(format!(r#"(?:(?i:uri|url|path)[=:" ]+|\b[A-Z]{{3,7}} ){PATH}"#))?,
    })
});

pub(super) fn read(line: &str) -> Option<Request> {
    let patterns = PATTERNS.as_ref()?;
    if let Some(found) = patterns.whole.iter().find_map(|pattern| pattern.captures(line)) {
        let target = format!("{} {}", &found["method"], &found["path"]);
        return Some(Request { target, status: found["status"].parse().ok()? });
    }

    let status = patterns.status.captures(line)?["status"].parse().ok()?;
    let parts = patterns.method.captures(line).zip(patterns.path.captures(line));
    let target = parts.map(|(method, path)| format!("{} {}", &method["method"], &path["path"]));
    Some(Request { target: target.unwrap_or_default(), status })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_found_in_the_usual_formats() {
        for (line, expected) in [
            (
                r#"10.0.1.4 - - [02/Jan/2027:03:00:00 +0000] "GET /cart?id=7 HTTP/1.1" 502 157 "-""#,
                Some(("GET /cart", 502)),
            ),
            (r#""GET / HTTP/1.1" 200 502"#, Some(("GET /", 200))),
            ("POST /checkout 500", Some(("POST /checkout", 500))),
            ("GET /orders/17 404 1.2 ms - 9", Some(("GET /orders/17", 404))),
            (r#"[GIN] 2027/01/02 - 03:00:00 | 500 |  41.2µs | 10.0.1.4 | POST   "/pay""#, Some(("POST /pay", 500))),
            (r#"{"req":{"method":"PUT","url":"/a?b"},"res":{"statusCode":503}}"#, Some(("PUT /a", 503))),
            ("at=info method=GET path=/up status=200", Some(("GET /up", 200))),
            ("Completed 500 Internal Server Error in 3ms", Some(("", 500))),
            (r#"[error] connect() failed, request: "GET / HTTP/1.1", upstream: "x""#, None),
            ("GET /slow 512ms", None),
        ] {
            let found = read(line);
            assert_eq!(found.as_ref().map(|request| (request.target.as_str(), request.status)), expected, "{line}");
        }
    }
}
