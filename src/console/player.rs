//! The playback state of a recording: the position, the speed, and the screen at that position.

use std::num::NonZeroU16;
use std::ops::ControlFlow;
use std::time::Duration;

use pinnace_core::time::Time;

use super::screen_recording::{ScreenChange, ScreenRecording};

/// How much idle time is played before and after each screen change. The rest of a longer pause is skipped.
const QUIET: Duration = Duration::from_secs(1);
/// How far the left and right arrow keys seek.
const STEP: Duration = Duration::from_secs(10);
/// The available playback speeds. `NORMAL` is the index of 1x.
const SPEEDS: [f64; 7] = [0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0];
const NORMAL: usize = 2;

/// Plays a screen recording into a virtual terminal. The caller advances the time and draws the screen.
pub struct Player {
    recording: ScreenRecording,
    screen: vt100::Parser,
    /// The number of recorded events that have been applied to `screen`.
    shown: usize,
    /// The playback position, measured from the start of the recording.
    at: Duration,
    speed: usize,
    is_paused: bool,
}

fn blank_screen(recording: &ScreenRecording) -> vt100::Parser {
    let (width, height) = recording.size;
    vt100::Parser::new(cells(height), cells(width), 0)
}

/// A virtual terminal has at least one row and one column.
fn cells(count: u16) -> NonZeroU16 {
    NonZeroU16::new(count).unwrap_or(NonZeroU16::MIN)
}

impl Player {
    /// Creates a player that is positioned at the first frame.
    pub fn new(recording: ScreenRecording) -> Self {
        let at = recording.events.first().map_or_default(|event| event.at);
        let screen = blank_screen(&recording);
        let mut player = Self { recording, screen, shown: 0, at, speed: NORMAL, is_paused: false };
        player.show();
        player
    }

    pub fn screen(&self) -> &vt100::Screen {
        self.screen.screen()
    }

    /// Returns the rows and columns of the recorded screen.
    pub fn size(&self) -> (u16, u16) {
        let (rows, columns) = self.screen().size();
        (rows.get(), columns.get())
    }

    /// Advances playback by `time`, scaled by the speed, and skips long pauses.
    pub fn pass(&mut self, time: Duration) {
        if self.is_paused || self.is_at_end() {
            return;
        }
        self.at = (self.at + time.mul_f64(SPEEDS[self.speed])).min(self.recording.length());
        self.show();
        if let Some((_, next)) = self.pause() {
            self.at = next.saturating_sub(QUIET);
        }
    }

    /// Returns the real time until the screen next changes, or [`Duration::MAX`] if playback is paused or has ended.
    pub fn wait(&self) -> Duration {
        let next = self.recording.events.get(self.shown).filter(|_| !self.is_paused);
        next.map_or(Duration::MAX, |next| next.at.saturating_sub(self.at).div_f64(SPEEDS[self.speed]))
    }

    /// Handles a playback key. Returns `Break` if the key quits the player.
    pub fn press(&mut self, key: &str) -> ControlFlow<()> {
        match key {
            "q" | "esc" | "ctrl-c" => return ControlFlow::Break(()),
            "space" if self.is_at_end() => {
                self.is_paused = false;
                self.go_to(Duration::ZERO);
            }
            "space" => self.is_paused = !self.is_paused,
            "right" => {
                self.go_to((self.at + STEP).min(self.recording.length()));
                if let Some((_, next)) = self.pause() {
                    self.go_to(next);
                }
            }
            "left" => {
                self.go_to(self.at.saturating_sub(STEP));
                if let Some((last, _)) = self.pause() {
                    self.go_to(last);
                }
            }
            "+" | "=" => self.speed = (self.speed + 1).min(SPEEDS.len() - 1),
            "-" => self.speed = self.speed.saturating_sub(1),
            _ => {}
        }
        ControlFlow::Continue(())
    }

    /// Returns the parts of the status line, most important first: the state, the position, the speed, and whether the
    /// screen is cropped to this size.
    pub fn status(&self, (width, height): (u16, u16), offset: i32) -> Vec<String> {
        let state = match (self.is_at_end(), self.is_paused) {
            (true, _) => "end",
            (_, true) => "paused",
            _ => "playing",
        };
        let mut parts = vec![state.to_owned()];
        let at = |began: Time| Time(began.0.saturating_add(i64::try_from(self.at.as_millis()).unwrap_or(0)));
        parts.extend(self.recording.began.map(|began| at(began).clock(offset)));
        parts.push(format!("{} of {}", minutes(self.at), minutes(self.recording.length())));
        if self.speed != NORMAL {
            parts.push(format!("{}x", SPEEDS[self.speed]));
        }
        let (rows, columns) = self.size();
        if rows > height || columns > width {
            parts.push(format!("{columns}x{rows} cropped to {width}x{height}"));
        }
        if let Some(line) = self.recording.unreadable.first() {
            parts.push(format!("line {line} cannot be read"));
        }
        parts
    }

    fn is_at_end(&self) -> bool {
        self.shown == self.recording.events.len()
    }

    /// If the playback position is inside a long pause, returns the times of the screen changes before and after that
    /// pause.
    fn pause(&self) -> Option<(Duration, Duration)> {
        let last = self.recording.events.get(self.shown.checked_sub(1)?)?.at;
        let next = self.recording.events.get(self.shown)?.at;
        (self.at > last + QUIET && self.at + QUIET < next).then_some((last, next))
    }

    fn go_to(&mut self, at: Duration) {
        if at < self.at {
            (self.screen, self.shown) = (blank_screen(&self.recording), 0);
        }
        self.at = at;
        self.show();
    }

    /// Applies all recorded events up to the playback position to the screen.
    fn show(&mut self) {
        while let Some(event) = self.recording.events.get(self.shown).filter(|event| event.at <= self.at) {
            match &event.change {
                ScreenChange::Output(text) => self.screen.process(text.as_bytes()),
                ScreenChange::Resize(width, height) => self.screen.screen_mut().set_size(cells(*height), cells(*width)),
            }
            self.shown += 1;
        }
    }
}

/// Formats a playback position, such as `4:05` or `1:04:05`.
fn minutes(time: Duration) -> String {
    let seconds = time.as_secs();
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    if hours > 0 { format!("{hours}:{minutes:02}:{seconds:02}") } else { format!("{minutes}:{seconds:02}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a player with one frame at each of `times`, in seconds. Each frame shows its own index.
    fn player(times: &[u64]) -> Player {
        let event = |(nth, at): (usize, &u64)| format!("[{at}, \"o\", \"\\u001b[H{nth}\"]\n");
        let events: String = times.iter().enumerate().map(event).collect();
        let text = format!("{{\"version\": 2, \"width\": 80, \"height\": 24, \"timestamp\": 0}}\n{events}");
        Player::new(ScreenRecording::read(&text).unwrap())
    }

    /// Runs each step, which is a key or a number of seconds to play. Returns the frame and the status after each step.
    fn played(player: &mut Player, steps: &[&str]) -> Vec<String> {
        let mut seen = Vec::new();
        for step in steps {
            match step.parse() {
                Ok(seconds) => player.pass(Duration::from_secs_f64(seconds)),
                Err(_) => assert!(player.press(step).is_continue()),
            }
            let status = player.status((80, 24), 0);
            seen.push(format!("{}: {} {}", player.screen().contents(), status[0], status[2..].join(" ")));
        }
        seen
    }

    #[test]
    fn it_plays_pauses_and_skips_what_nothing_happens_in() {
        let mut player = player(&[0, 2, 600, 601]);
        let steps = ["1", "1", "space", "5", "space", "1.5", "1", "1", "space"];
        assert_eq!(
            played(&mut player, &steps),
            [
                "0: playing 0:01 of 10:01",
                "1: playing 0:02 of 10:01",
                "1: paused 0:02 of 10:01",
                "1: paused 0:02 of 10:01",
                "1: playing 0:02 of 10:01",
                "1: playing 9:59 of 10:01",
                "2: playing 10:00 of 10:01",
                "3: end 10:01 of 10:01",
                "0: playing 0:00 of 10:01",
            ]
        );
        assert!(player.press("q").is_break());
    }

    #[test]
    fn it_seeks_over_long_pauses_and_changes_its_speed() {
        let mut player = player(&[0, 5, 600, 612]);
        let steps = ["right", "right", "left", "left", "+", "1", "-", "-", "-", "1"];
        assert_eq!(
            played(&mut player, &steps),
            [
                "2: playing 10:00 of 10:12",
                "3: end 10:12 of 10:12",
                "2: playing 10:00 of 10:12",
                "1: playing 0:05 of 10:12",
                "1: playing 0:05 of 10:12 2x",
                "1: playing 9:59 of 10:12 2x",
                "1: playing 9:59 of 10:12",
                "1: playing 9:59 of 10:12 0.5x",
                "1: playing 9:59 of 10:12 0.25x",
                "1: playing 9:59 of 10:12 0.25x",
            ]
        );
    }

    #[test]
    fn a_smaller_terminal_is_named() {
        assert_eq!(
            player(&[0, 3700]).status((60, 20), 0)[1..],
            ["00:00:00", "0:00 of 1:01:40", "80x24 cropped to 60x20"]
        );
    }
}
