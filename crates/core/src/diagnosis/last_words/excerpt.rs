//! Chooses the few lines of a log that explain why the program exited.

use super::line::{Line, Relevance};

/// The maximum number of lines in an excerpt.
const LINES: usize = 5;
/// If a program logged more than this many records after an error, the error is not what ended the program.
pub(super) const SURVIVED: usize = 10;
/// The maximum number of log records between two errors that still count as related.
const GAP: usize = 2;

pub(super) struct Excerpt<'a> {
    pub lines: Vec<&'a Line>,
    /// The index in `lines` of the most informative line.
    pub main: usize,
    /// The line before a short error, which often shows what the program was doing.
    pub context: Option<&'a Line>,
}

/// Chooses the final error of a log, with its continuation lines and the errors that led to it. If the log does not end
/// with an error, chooses the last lines. Returns `None` for an empty log.
pub(super) fn choose(lines: &[Line]) -> Option<Excerpt<'_>> {
    let errors = final_errors(lines);
    let Some(main) = errors.iter().copied().max_by_key(|at| lines[*at].severity) else {
        let lines: Vec<&Line> = lines[lines.len().saturating_sub(LINES)..].iter().collect();
        let last = lines.len().checked_sub(1)?;
        return Some(Excerpt {
            context: None,
            main: lines.iter().rposition(|line| !is_notice(line)).filter(|at| lines[*at].has_cause).unwrap_or(last),
            lines,
        });
    };
    let continuation = (main + 1..lines.len()).take_while(|at| !lines[*at].begins_record);
    let continuation =
        continuation.filter(|at| !is_notice(&lines[*at]) && !lines[main].text.contains(&lines[*at].text));
    // In a cascade of errors, the first errors show the cause and the last errors show the consequence.
    let others = errors.iter().take(2).chain(errors.iter().rev()).copied();
    let mut chosen = vec![main];
    for at in continuation.chain(others) {
        if chosen.len() < LINES && chosen.iter().all(|known| lines[*known].pattern() != lines[at].pattern()) {
            chosen.push(at);
        }
    }
    chosen.sort_unstable();
    let before = chosen[0].checked_sub(1).map(|at| &lines[at]).filter(|line| !line.is_error() && !is_notice(line));
    Some(Excerpt {
        context: before.filter(|_| chosen.len() <= 2),
        main: chosen.partition_point(|at| *at < main),
        lines: chosen.iter().map(|at| &lines[*at]).collect(),
    })
}

fn is_notice(line: &Line) -> bool {
    line.severity == Relevance::ExitNotice
}

/// Returns the indexes of the related errors at the end of a log, in ascending order.
fn final_errors(lines: &[Line]) -> Vec<usize> {
    let mut errors = Vec::new();
    let mut distance = 0;
    for (at, line) in lines.iter().enumerate().rev() {
        if line.is_error() {
            errors.push(at);
            distance = 0;
        } else if !is_notice(line) && !line.is_indented() {
            distance += 1;
        }
        if distance > if errors.is_empty() { SURVIVED } else { GAP } {
            break;
        }
    }
    errors.reverse();
    errors
}
