//! Renders a finding as its symbol, followed by its message and hint as sentences. The finding's code appears only in
//! the details.

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::pane::Pane;
use crate::widgets::styled_text::styled;
use crate::widgets::{hint, symbols};

/// Adds a finding to a pane; long text is wrapped, never cut.
pub(crate) fn add(pane: &mut Pane<'_>, model: &Model, finding: &Finding, here: KeyContext) {
    let (sign, role) = sign(finding);
    let mut parts = styled(if finding.is_risk() { role } else { StyleRole::Text }, statement(finding));
    let mut hint = hint::parts(&finding.hint, model, here);
    if let Some((_, first)) = hint.first_mut() {
        first.insert(0, ' ');
    }
    parts.extend(hint);
    pane.item(role, sign, &parts);
}

/// Returns the severity to display for a finding. An `Info` finding is shown as a warning if it describes a risk, or an
/// image that differs from pgEdge's version manifest.
pub(crate) fn severity(finding: &Finding) -> Severity {
    match finding.severity {
        Severity::Info if finding.is_risk() || finding.is(Code::DiffersFromManifest) => Severity::Warning,
        own => own,
    }
}

pub(crate) fn sign(finding: &Finding) -> (&'static str, StyleRole) {
    symbols::severity(severity(finding))
}

pub(crate) fn statement(finding: &Finding) -> String {
    let (subject, message) = (clean(&finding.subject), clean(&finding.message));
    // A name such as `data` or `service` also occurs as an ordinary word, so such a name counts only at the start of
    // the message.
    let is_word = subject.chars().all(char::is_alphabetic);
    let is_named =
        if is_word { message.split([' ', ':', '\'']).next() == Some(&subject) } else { message.contains(&subject) };
    let text = if subject.is_empty() || is_named { message } else { format!("{subject}: {message}") };
    // Do not capitalize a name, even if it looks like a word, such as `a`.
    match text.strip_prefix(&subject).filter(|rest| !subject.is_empty() && rest.starts_with([' ', ':'])) {
        Some(rest) => subject + &sentence::statement(rest),
        None => sentence::statement(&text),
    }
}
