//! Cursor movement and scrolling in lists and texts, shared by all screens.

use crate::action::Action;
use crate::layout;
use crate::layout::scrolled;

/// The cursor and scroll position of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListState {
    /// The index of the selected item.
    pub at: usize,
    /// The index of the first visible line.
    pub top: usize,
}

/// Returns the cursor's new index in a list of `len` items, or `None` if the action does not move the cursor up or
/// down.
pub fn moved(action: Action, at: usize, len: usize, page: usize) -> Option<usize> {
    let last = len.saturating_sub(1);
    let page = page.saturating_sub(1).max(1);
    Some(match action {
        Action::Down => (at + 1).min(last),
        Action::Up => at.saturating_sub(1),
        Action::PageDown => (at + page).min(last),
        Action::PageUp => at.saturating_sub(page),
        Action::Top => 0,
        Action::Bottom => last,
        _ => return None,
    })
}

/// Returns the index of the next or previous `true` in `marked`, starting from `at` and wrapping around.
pub(crate) fn next_marked(marked: &[bool], at: usize, forward: bool) -> Option<usize> {
    let len = marked.len();
    let mut places = (1..=len).map(|step| if forward { (at + step) % len } else { (at + len - step) % len });
    places.find(|at| marked[*at])
}

/// Moves the cursor in a list of one-line items, and scrolls to keep the cursor visible. Returns false if the action is
/// not a vertical movement.
pub(crate) fn scroll(scroll: &mut ListState, action: Action, len: usize, page: usize) -> bool {
    let Some(at) = moved(action, scroll.at, len, page) else { return false };
    scroll.at = at;
    scroll.top = scrolled(scroll.top, (at, 1), page, len);
    true
}

/// Scrolls a text that has no cursor. Returns false if the action is not a vertical movement.
pub(crate) fn slide(top: &mut usize, action: Action, len: usize, page: usize) -> bool {
    let most = len.saturating_sub(page);
    let Some(at) = moved(action, *top, most + 1, page) else { return false };
    *top = at;
    true
}

/// Moves the cursor to the next or previous row that is `true` in `marked`, wrapping around.
pub(crate) fn to_next(scroll: &mut ListState, marked: &[bool], page: usize, forward: bool) {
    if let Some(at) = next_marked(marked, scroll.at, forward) {
        *scroll = ListState { at, top: layout::scrolled(scroll.top, (at, 1), page, marked.len()) };
    }
}

/// Returns the item that follows `now` in `all`, or precedes it if `forward` is false. Wraps around at the ends.
pub(crate) fn neighbour<T: Copy + PartialEq>(all: &[T], now: T, forward: bool) -> T {
    let at = all.iter().position(|choice| *choice == now).unwrap_or(0);
    all[(at + if forward { 1 } else { all.len() - 1 }) % all.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moves_stay_within_the_list() {
        for (action, at, to) in [
            (Action::Down, 9, 9),
            (Action::Down, 3, 4),
            (Action::Up, 0, 0),
            (Action::PageDown, 0, 4),
            (Action::PageUp, 9, 5),
            (Action::Bottom, 0, 9),
            (Action::Top, 9, 0),
        ] {
            assert_eq!(moved(action, at, 10, 5), Some(to), "{action}");
        }
        assert_eq!(moved(Action::Down, 0, 0, 5), Some(0));
        assert_eq!(moved(Action::Open, 0, 10, 5), None);
    }
}
