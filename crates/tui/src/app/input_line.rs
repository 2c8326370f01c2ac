//! Opens the footer's input line, and passes the typed text to the top screen.

use pinnace_core::text::sanitize::clean;

use crate::app::{Dialog, State};
use crate::dialogs::footer_input::FooterInput;
use crate::filter::completion::FilterHelp;
use crate::prompts::FooterInputPurpose;
use crate::screens::commands;
use crate::screens::fleet::{cluster_lists, marked_actions, marks};
use crate::widgets::line_input::LineInput;

/// Opens the input line with the top screen's current text, such as its filter. Cancelling restores `before`, which
/// defaults to that text.
pub(super) fn open(state: &mut State, what: FooterInputPurpose, before: Option<String>) {
    let text = state.top().line(what).unwrap_or_default();
    let (line, before) = (LineInput::new(text), before.unwrap_or_else(|| text.to_owned()));
    let services = if what == FooterInputPurpose::Replicas { scaled_services(state) } else { Vec::new() };
    state.set_dialog(Some(Dialog::FooterInput(FooterInput {
        what,
        line,
        before,
        help: FilterHelp::default(),
        services,
        node: None,
    })));
    help_with_filter(state);
}

/// Returns the services that a typed replica count applies to: the marked services, or else the selected service.
pub(super) fn scaled_services(state: &State) -> Vec<String> {
    if marked_actions::has_marks(&state.model, &state.fleet) {
        return marks::services(&state.model, &state.fleet).map(ToString::to_string).collect();
    }
    commands::scalable(&state.model, &state.selection()).map(|service| service.name).into_iter().collect()
}

/// Passes the text typed so far to the top screen, unless the input takes effect only when it is submitted.
pub(super) fn take_line(state: &mut State, what: FooterInputPurpose, text: &str) {
    if !what.counts_once_complete() {
        let (screen, model) = state.top_mut();
        screen.take_line(model, what, text);
    }
}

/// Updates the completions and the error hint for the main screen's filter.
pub(super) fn help_with_filter(state: &mut State) {
    let Some(Dialog::FooterInput(input)) = &state.modal else { return };
    if input.what != FooterInputPurpose::Filter || !state.screens.is_empty() {
        return;
    }
    let clusters: Vec<String> =
        state.model.clusters.iter().map(|(_, cluster_state)| clean(cluster_state.title())).collect();
    let worlds: Vec<_> = cluster_lists::lists(&state.model, &state.fleet)
        .map(|(cluster, _)| &state.model.clusters[cluster].world)
        .collect();
    let help = FilterHelp::of((&worlds, &clusters), input.line.text(), input.line.parts().0.len());
    if let Some(Dialog::FooterInput(input)) = &mut state.modal {
        input.help = help;
    }
}

/// Inserts the next or the previous completion of the word under the cursor.
pub(super) fn complete(state: &mut State, forward: bool) {
    let Some(Dialog::FooterInput(input)) = &mut state.modal else { return };
    let Some((part, text)) = input.help.turn(forward) else { return };
    input.line.replace(part, &text);
    let (what, text) = (input.what, input.line.text().to_owned());
    take_line(state, what, &text);
}
