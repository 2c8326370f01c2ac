//! Input files that have unusual encodings or line endings, are of the wrong kind, or exceed their size limit.

use pinnace_core::text::saved_text::InputFileKind;
use pinnace_core::text::size::size;

use super::machine::Machine;

/// Returns `text` in the encodings and line endings that Windows, PowerShell and old Macs use.
fn saved_forms(text: &str) -> Vec<Vec<u8>> {
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let wide = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect();
    vec![
        marked.clone().into_bytes(),
        wide(u16::to_le_bytes),
        wide(u16::to_be_bytes),
        text.replace('\n', "\r").into_bytes(),
    ]
}

#[test]
fn each_kind_gives_the_same_result_however_it_was_saved() {
    let machine = Machine::start();
    let app = &machine.app;
    let plan = machine.says("pinnace plan shop_a --pin $A:2 --out -", 0, "shop_a").out;
    let context = format!(
        r#"{{"Name": "near", "Endpoints": {{"docker": {{"Host": "unix://{}/engine"}}}}}}"#,
        machine.home.path().display()
    );
    let meta = format!(
        ".docker/contexts/meta/{}/meta.json",
        pinnace_core::text::hash::hex(&<sha2::Sha256 as sha2::Digest>::digest("near"))
    );
    machine.write("manifest.toml", "[manifest]\nfile = \"versions.json\"\n");
    let cases = [
        ("p.toml", format!("# für\n[service.a]\nimage = \"{app}:2\"\n"), "plan shop --pins p.toml", "shop_a"),
        (
            "s.json",
            format!("{{\n\"orchestrator_opts\": {{\"swarm\": {{\"image\": \"{app}:2\"}}}}}}\n"),
            "plan db --pins s.json",
            "→",
        ),
        (
            "s.yml",
            format!("# für\nservices:\n  a:\n    image: {app}:9\n"),
            "check shop --stack-file s.yml",
            "image-not-found",
        ),
        ("a.plan", plan, "apply a.plan --dry-run", "shop_a"),
        (
            "c.toml",
            "# für\nsettle_seconds = 3\nnosuch = 1\n".to_owned(),
            "--config c.toml config check",
            "c.toml:3:1: unknown key",
        ),
        (".config/pinnace/keymaps/mine.toml", "inherits = \"vim\"\n".to_owned(), "keys --keymap mine", "ACTION"),
        (".config/pinnace/themes/mine.toml", "inherits = \"day\"\n".to_owned(), "config check", "no errors"),
        ("k.toml", "platforms = [\"linux/amd64\"]\n".to_owned(), "inspect $A:1 --contract k.toml", "CONTRACT"),
        (
            "versions.json",
            include_str!("../../compatibility/config/versions.json").to_owned(),
            "--config manifest.toml config check",
            "no errors",
        ),
        (&meta, context, "-c near status shop_a", "shop_a"),
        (
            ".docker/config.json",
            "{\n\"currentContext\": \"near\"\n}\n".to_owned(),
            "status --json shop_a",
            "\"cluster\": \"near\"",
        ),
        (
            "w.toml",
            "[[node]]\nname = \"m1\"\nnosuch = 1\n".to_owned(),
            "sim --socket w.sock --scenario w.toml",
            "nosuch",
        ),
        (
            "r.cast",
            "{\"version\": 2, \"width\": 80, \"height\": 24}\n".to_owned(),
            "replay r.cast",
            "the recording has no frames",
        ),
    ];
    for (file, text, command, expected) in cases {
        let line =
            format!("{}; pinnace {command}", if file.starts_with(".docker") { "unset DOCKER_HOST" } else { ":" });
        machine.write(file, &text);
        let clean = machine.shell(&line);
        assert!(format!("{}{}", clean.out, clean.err).contains(expected), "{command}: {clean:#?}");
        for (nth, form) in saved_forms(&text).into_iter().enumerate() {
            machine.write(file, form);
            assert_eq!(machine.shell(&line), clean, "{file}, form {nth}");
        }
    }
}

#[test]
fn another_kind_of_file_given_as_pins_is_named() {
    let machine = Machine::start();
    for (bytes, code, expected) in [
        (&b"version: '3.8'\nservices:  # all\n  a:\n    image: app:2\n"[..], 1, "this is a stack file"),
        (b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n{}", 1, "this is an HTTP response"),
        (b"<!DOCTYPE html>\n<html></html>", 1, "this is a web page"),
        (
            b"{\"name\": \"not_found\", \"message\": \"no such database\"}",
            2,
            "HTTP error response, not a spec: no such database",
        ),
        (b"\n# gr\xfcn\n", 2, "line 2 is not valid UTF-8"),
        (b"[service.a]\nimage = \"app:1\"\nfloating", 1, "line 3"),
    ] {
        machine.write("p", bytes);
        machine.says("pinnace apply shop --pins p --ack", code, expected);
    }
    assert!(machine.image_of("shop_a").contains("app:1@"));
}

#[test]
fn what_is_beyond_its_limit_is_refused_within_two_gigabytes() {
    let machine = Machine::start();
    machine.write("manifest.toml", "[manifest]\nfile = \"/dev/zero\"\n");
    for (kind, code, command) in [
        (InputFileKind::Pins, 2, "pinnace plan shop --pins - </dev/zero"),
        (InputFileKind::StackFile, 2, "pinnace check shop --stack-file /dev/zero"),
        (InputFileKind::Plan, 2, "pinnace apply /dev/zero"),
        (InputFileKind::Configuration, 1, "pinnace --config /dev/zero config check"),
        (InputFileKind::Configuration, 2, "pinnace inspect $A:1 --contract /dev/zero"),
        (InputFileKind::VersionManifest, 1, "pinnace --config manifest.toml config check"),
        (InputFileKind::Recording, 2, "truncate -s 3G big; pinnace replay big"),
        (InputFileKind::Scenario, 2, "pinnace sim --socket w.sock --scenario /dev/zero"),
        (
            InputFileKind::Certificates,
            4,
            "truncate -s 3G ca.pem; DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=. pinnace -H :1 status",
        ),
        (InputFileKind::Docker, 2, "truncate -s 3G config.json; unset DOCKER_HOST; DOCKER_CONFIG=. pinnace status"),
    ] {
        machine.says(&format!("ulimit -v 2000000; {command}"), code, &kind.too_large());
    }
    // A list of tiny objects is the JSON that needs the most memory per byte.
    let objects = usize::try_from(InputFileKind::Plan.limit()).unwrap() / 7 - 1;
    machine.write("full.plan", format!("[{}0]", "{\"\":0},".repeat(objects)));
    machine.says("ulimit -v 2000000; pinnace apply full.plan", 2, "the file is not a saved plan");
}

#[test]
fn the_manual_has_each_limit() {
    let manual = crate::sources::read("docs/reference/limits.md").unwrap();
    for (kind, name) in InputFileKind::ALL {
        let row = format!("| {name} | {} |", size(kind.limit()));
        assert!(manual.contains(&row), "{row}");
    }
}

#[test]
fn a_file_in_the_place_of_the_simulated_socket_is_kept() {
    let machine = Machine::start();
    let path = machine.write("notes", "mine");
    machine.says("pinnace sim --socket notes", 2, "notes");
    assert_eq!(std::fs::read_to_string(path).unwrap(), "mine");
}
