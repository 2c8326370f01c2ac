//! Tests that input is refused at once if reading it would take too much time or memory.

use std::fmt::Write as _;

use super::*;

#[tokio::test(start_paused = true)]
async fn a_file_that_is_too_large_or_refers_to_one_is_refused() {
    let operator = swarm(&[], "").at("node-1");
    std::fs::File::create(operator.home().join("big")).unwrap().set_len(300_000_000).unwrap();
    let mut aliases = "x-0: &a0 [lol]\n".to_owned();
    for level in 1..30 {
        writeln!(aliases, "x-{level}: &a{level} [*a{0}, *a{0}]", level - 1).unwrap();
    }
    for (text, wanted) in [
        ("services: {a: {image: app, env_file: big}}", "big: the file is larger than 4 MB"),
        ("services: {a: {image: app, env_file: [./big]}}", "big: the file is larger than 4 MB"),
        ("configs: {a: {file: big}}", "big: the file is larger than 4 MB"),
        ("secrets: {a: {file: big}}", "big: the file is larger than 4 MB"),
        ("secrets: {a: {file: /dev/urandom}}", "urandom: the file is larger than 4 MB"),
        (&aliases, "with its aliases written out"),
    ] {
        let path = operator.home().join("stack.yml");
        std::fs::write(&path, text).unwrap();
        says(&run(&operator, &["deploy", "shop", "-c", path.to_str().unwrap()]).await.exit(2), &[wanted]);
    }
}

#[tokio::test(start_paused = true)]
async fn too_many_lines_of_pins_and_tag_patterns_are_refused() {
    let operator = swarm(&["api"], "").at("node-1");
    let path = operator.home().join("file.toml");
    let file = path.to_str().unwrap();
    let pins = pinnace_core::pins::read(&"x\n".repeat(400_000));
    assert!(format!("{pins:?}").contains("more than 40000 lines"));
    for (count, pattern, wanted) in
        [(501, r"(\d+)", "more than 500 tag patterns"), (1, r"((\w{999}){999})", "size limit")]
    {
        let lines: Vec<_> = (0..count).map(|nth| format!("'r.example/app{nth}' = '{pattern}'")).collect();
        std::fs::write(&path, format!("[tag_patterns]\n{}", lines.join("\n"))).unwrap();
        says(&operator.run(&["config", "check", "--config", file]).await, &[wanted]);
    }
}
