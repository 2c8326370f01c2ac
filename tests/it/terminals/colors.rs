//! The colours that the console writes to monochrome, 16-colour, 256-colour and true-colour terminals.

use std::time::Duration;

use crate::support::terminal::Terminal;
use crate::terminals::demo::demo_in;

const SOON: Duration = Duration::from_secs(20);

/// Counts of the colours in an output, by notation.
#[derive(Debug, Default)]
struct Colors {
    /// `39`, `49`, `59`: the terminal's default colour.
    default: usize,
    /// `31`, `91`, `41`, `101`: one of 16 colours.
    named: usize,
    /// `38;5;N`: one of 256 colours.
    indexed: usize,
    /// `38;2;R;G;B`: true colour.
    rgb: usize,
}

impl Colors {
    /// Counts the colours in all SGR sequences.
    fn count(output: &str) -> Self {
        let mut found = Self::default();
        for part in output.split("\x1b[").skip(1) {
            let end = part.find(|c: char| !c.is_ascii_digit() && c != ';').unwrap_or(part.len());
            if !part[end..].starts_with('m') {
                continue;
            }
            let mut codes = part[..end].split(';').map(|code| code.parse().unwrap_or(0));
            while let Some(code) = codes.next() {
                match code {
                    38 | 48 | 58 if codes.next() == Some(2) => {
                        found.rgb += 1;
                        codes.nth(2);
                    }
                    38 | 48 | 58 => {
                        found.indexed += 1;
                        codes.next();
                    }
                    39 | 49 | 59 => found.default += 1,
                    30..=37 | 40..=47 | 90..=107 => found.named += 1,
                    _ => {}
                }
            }
        }
        found
    }
}

/// Starts the demo, and returns the colours written for the `night` theme and for the `day` theme.
fn colors(variables: &[(&str, &str)]) -> (Terminal, Colors, Colors) {
    let (mut terminal, _folder) = demo_in((120, 40), variables);
    terminal.wait("the first screen", SOON, |text| text.contains("ENOTFOUND redsi"));
    let [dark, light] = ["night", "day"].map(|theme| in_theme(&mut terminal, theme));
    (terminal, dark, light)
}

/// Switches to a theme, and returns the colours that the console then writes.
fn in_theme(terminal: &mut Terminal, theme: &str) -> Colors {
    let prompt = format!("> {theme}");
    terminal.press("T");
    terminal.wait("the themes", SOON, |text| text.contains("contrast") && text.contains("ansi16"));
    terminal.press(theme);
    terminal.wait("the theme that was looked for", SOON, |text| text.contains(&prompt) && !text.contains("contrast"));
    let before = terminal.written();
    terminal.press("\r");
    terminal.wait("the screen in the theme", SOON, |text| !text.contains(&prompt));
    Colors::count(&terminal.written()[before.len()..])
}

#[test]
fn the_first_screen_has_the_terminals_own_colours() {
    let (mut terminal, _folder) = demo_in((120, 40), &[("TERM", "xterm-256color"), ("COLORTERM", "truecolor")]);
    terminal.wait("the first screen", SOON, |text| text.contains("ENOTFOUND redsi"));
    let found = Colors::count(&terminal.written());
    // The terminal's own red is written in the 256-colour notation, so it counts as indexed.
    assert!(found.rgb == 0 && found.indexed > 0, "{found:?}");
}

#[test]
fn without_colours_none_are_written_and_the_cursors_row_is_reversed() {
    for variables in [[("NO_COLOR", "1"), ("TERM", "xterm-kitty")], [("TERM", "vt100"), ("COLORTERM", "truecolor")]] {
        let (mut terminal, before, after) = colors(&variables);
        for found in [before, after] {
            let all = found.default + found.named + found.indexed + found.rgb;
            assert_eq!(all, 0, "{variables:?}: {found:?}");
        }
        // Wait for the cursor to move after each key. Otherwise a late frame could show the previous key's result.
        let first = cursor_row(&mut terminal, None);
        terminal.press("G");
        let bottom = cursor_row(&mut terminal, Some(first));
        terminal.press("gg");
        let top = cursor_row(&mut terminal, Some(bottom));
        terminal.press("j");
        assert!(cursor_row(&mut terminal, Some(top)) > top, "{variables:?}: {}", terminal.text());
    }
}

#[test]
fn a_terminal_that_cannot_move_its_cursor_gets_the_commands_to_use_instead() {
    let (mut terminal, _folder) = demo_in((120, 40), &[("TERM", "dumb")]);
    terminal.wait("the commands", SOON, |text| text.contains("`pinnace status`") && text.contains("print plain lines"));
}

/// Waits until a row other than `before` is in reverse video, and returns that row.
fn cursor_row(terminal: &mut Terminal, before: Option<u16>) -> u16 {
    let began = std::time::Instant::now();
    loop {
        if let [row] = terminal.reversed_rows()[..]
            && Some(row) != before
        {
            return row;
        }
        assert!(began.elapsed() < SOON, "no row is reversed:\n{}", terminal.text());
        let _ = terminal.changed_within(Duration::from_millis(100));
    }
}

#[test]
fn a_terminal_of_sixteen_colours_gets_its_own() {
    for term in ["linux", "xterm", "screen"] {
        let (_, before, after) = colors(&[("TERM", term)]);
        for found in [before, after] {
            assert_eq!((found.indexed, found.rgb), (0, 0), "{term}: {found:?}");
            assert!(found.named > 0, "{term}: {found:?}");
        }
    }
}

#[test]
fn a_terminal_of_256_colours_gets_those() {
    let (_, before, after) = colors(&[("TERM", "xterm-256color")]);
    for found in [before, after] {
        assert_eq!((found.named, found.rgb), (0, 0), "{found:?}");
        assert!(found.indexed > 0, "{found:?}");
    }
}

#[test]
fn a_terminal_of_all_colours_gets_a_themes_own() {
    for variables in
        [[("TERM", "xterm-256color"), ("COLORTERM", "truecolor")], [("TERM", "xterm-kitty"), ("NO_COLOR", "")]]
    {
        let (_, before, after) = colors(&variables);
        for found in [before, after] {
            assert_eq!((found.named, found.indexed), (0, 0), "{variables:?}: {found:?}");
            assert!(found.rgb > 0, "{variables:?}: {found:?}");
        }
    }
}
