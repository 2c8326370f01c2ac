//! Runs the fuzz targets on their corpus, and on a few thousand mutations that are the same in every run. Set
//! `PINNACE_MUTATIONS` or `PINNACE_SEED` to try other mutations, or use `tests/fuzz/run` for a coverage-guided search.

#[path = "../../fuzz/answers.rs"]
mod answers;
#[path = "../../fuzz/targets.rs"]
mod targets;

use std::path::{Path, PathBuf};

use targets::{FuzzTarget, TARGETS};

/// The number of mutations per target. `PINNACE_MUTATIONS` overrides it.
const MUTATIONS: u64 = 200;
/// The random seed. `PINNACE_SEED` overrides it.
const SEED: u64 = 0x9e37_79b9_7f4a_7c15;
/// Byte sequences that are more likely to break a parser than random bytes are.
const TOKENS: &[&[u8]] = &[
    b"\"",
    b"'",
    b"\\",
    b"[",
    b"{",
    b"]]",
    b"=",
    b"\n",
    b":",
    b"@",
    b"/",
    b"!",
    b".",
    b"\0",
    b"\x1b[2J",
    b"-1",
    b"1e999",
    b"null",
    b"18446744073709551616",
    b"\xff",
    "ü".as_bytes(),
    "\u{202e}".as_bytes(),
    "👩‍🚀".as_bytes(),
    b"sha256:",
    b"\r\n",
    b"#",
    b" ",
];

/// A seeded random number generator (xorshift64).
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        usize::try_from(self.0 >> 11).unwrap() % end.max(1)
    }
}

/// Returns `input` with up to four random edits. An edit changes a byte, removes or repeats a range, or inserts a token
/// or a part of `other`.
fn mutate(input: &[u8], other: &[u8], numbers: &mut Numbers) -> Vec<u8> {
    let mut data = input.to_vec();
    for _ in 0..=numbers.below(4) {
        let at = numbers.below(data.len() + 1);
        let end = at + numbers.below((data.len() - at).min(64) + 1);
        match numbers.below(5) {
            0 if at < data.len() => data[at] ^= 1 << numbers.below(8),
            1 => drop(data.drain(at..end)),
            2 => drop(data.splice(at..at, data[at..end].to_vec())),
            3 => {
                let from = numbers.below(other.len() + 1);
                let part = &other[from..from + numbers.below((other.len() - from).min(64) + 1)];
                data.splice(at..end, part.iter().copied());
            }
            _ => drop(data.splice(at..end, TOKENS[numbers.below(TOKENS.len())].iter().copied())),
        }
    }
    data
}

/// Returns a target's seed inputs, sorted by name.
fn corpus((name, folders, _): &FuzzTarget) -> Vec<(PathBuf, Vec<u8>)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let own = format!("tests/fuzz/corpus/{name}");
    let files = folders.iter().copied().chain([own.as_str()]).flat_map(|folder| std::fs::read_dir(root.join(folder)));
    let mut files: Vec<PathBuf> = files.flatten().map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| path.is_file());
    files.sort();
    files.into_iter().map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
}

fn check(target: &FuzzTarget) {
    let (name, _, run) = target;
    let inputs = corpus(target);
    assert!(!inputs.is_empty(), "{name} has no corpus");
    let try_out = |what: &str, data: &[u8]| {
        let done = std::panic::catch_unwind(|| run(data));
        assert!(done.is_ok(), "{name} fails with {what}: {:?}", String::from_utf8_lossy(data));
    };
    for (path, data) in &inputs {
        try_out(&path.display().to_string(), data);
    }
    let setting = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let seed = setting("PINNACE_SEED").unwrap_or(SEED);
    println!("{name}: seed {seed}");
    let mut numbers = Numbers(seed);
    for nth in 0..setting("PINNACE_MUTATIONS").unwrap_or(MUTATIONS) {
        let (one, other) = (numbers.below(inputs.len()), numbers.below(inputs.len()));
        try_out(&format!("mutation {nth}"), &mutate(&inputs[one].1, &inputs[other].1, &mut numbers));
    }
}

#[test]
fn no_input_breaks_a_reader() {
    let results: Vec<_> = std::thread::scope(|scope| {
        let running: Vec<_> = TARGETS.iter().map(|target| scope.spawn(|| check(target))).collect();
        running.into_iter().map(|thread| thread.join().is_ok()).collect()
    });
    assert!(results.iter().all(|is_good| *is_good), "see above");
}

/// The sample was encrypted with a different library, following the description in
/// `docs/development/journal-format.md`.
#[test]
fn a_release_of_format_1_opens_whole() {
    let content = targets::open_release(include_bytes!("../../compatibility/releases/v1.sealed"), false).unwrap();
    let expected: serde_json::Value =
        serde_json::from_slice(include_bytes!("../../compatibility/releases/v1.json")).unwrap();
    assert_eq!(serde_json::json!(content), expected);
    let restored = content.outline(None).into_iter().filter(pinnace_core::journal::ReleasedService::is_restored);
    assert_eq!(restored.map(|service| service.spec.short_name).collect::<Vec<_>>(), ["api", "report"]);
}
