//! Completion in a real bash, which splits words at the colons and equals signs of images and pins.

use std::path::Path;
use std::time::Duration;

use crate::lab::Lab;
use crate::support::terminal::Terminal;

const SOON: Duration = Duration::from_secs(30);

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn bash_completes_repositories_and_tags() {
    let lab = Lab::get();
    let tag = "complete/me:2.8.0-rc1";
    lab.push(tag, "sleep", &[]);
    let folder = tempfile::tempdir().unwrap();
    let program = Path::new(env!("CARGO_BIN_EXE_pinnace"));
    std::os::unix::fs::symlink(program, folder.path().join("pinnace")).unwrap();
    let environment = [
        ("PATH", format!("{}:/usr/bin:/bin", folder.path().display())),
        ("HOME", folder.path().display().to_string()),
        ("DOCKER_HOST", format!("unix://{}", lab.socket(1).display())),
        ("PS1", "$ ".to_owned()),
    ]
    .map(|(name, value)| (name.to_owned(), value));
    let mut shell = Terminal::start(Path::new("/bin/bash"), &["--norc", "--noprofile", "-i"], &environment, (150, 30));
    shell.wait("a prompt", SOON, |text| text.contains(['$', '#']));
    shell.press("source <(pinnace completions bash); echo re''ady\n");
    shell.wait("the completions", SOON, |text| text.contains("ready"));
    for start in ["pinnace inspect ", "pinnace apply shop --pin a="] {
        let typed = format!("{start}{}/complete/me:2", lab.registry);
        shell.press(&typed);
        shell.press("\t");
        let whole = format!("{start}{}/{tag}", lab.registry);
        shell.wait("the whole tag", SOON, |text| text.contains(&whole));
        shell.press("\u{15}");
        shell.wait("an empty line", SOON, |text| !text.contains(&whole));
    }
    shell.press("exit\n");
    assert_eq!(shell.end(SOON), 0);
}
