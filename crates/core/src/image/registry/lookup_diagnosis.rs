//! Turns a failed image lookup into a finding with a code, a message and a hint.

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::image::registry::LookupError;
use crate::reference::ImageRef;
use crate::text::hint::Hint;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LookupDiagnosis {
    pub code: Code,
    /// The cause in one sentence, such as `ghcr.io refuses the credentials used here`.
    pub cause: String,
    pub hint: Hint,
}

pub fn refusal(image: &ImageRef, why: &LookupError) -> LookupDiagnosis {
    let host = &image.host;
    let cause = why.sentence(host, &format!("`{}` of `{}`", image.wanted(), image.path));
    let code = match why {
        LookupError::NotFound | LookupError::ImageId => Code::NotFound,
        LookupError::Broken(_) => Code::Broken,
        LookupError::NoCredentials | LookupError::Credentials { .. } => Code::NoCredentials,
        _ if why.concerns_login() || why.is_blocked() => Code::Denied,
        LookupError::Unreachable(_) => Code::Unreachable,
        LookupError::RateLimited => Code::RateLimited,
        _ => Code::RegistryFailed,
    };
    let hint = why.hint(host);
    LookupDiagnosis { code, cause, hint }
}

/// Builds the finding for a failed image lookup. The finding is normally an error, which blocks the step.
///
/// `ran` is true if the image has already run here. In that case, missing credentials or a rate limit only cause a
/// warning, because the service pulls with its own credentials.
pub fn failure(image: &ImageRef, why: &LookupError, ran: bool) -> FindingWithoutSubject {
    let LookupDiagnosis { code, cause, hint } = refusal(image, why);
    let verdict = if code == Code::Broken { "cannot be pulled" } else { "could not be verified" };
    let message = format!("image \"{}\" {verdict}: {cause}", image.text);
    let ours_only =
        matches!(why, LookupError::NoCredentials | LookupError::Credentials { .. } | LookupError::RateLimited);
    let severity = if ran && ours_only { Severity::Warning } else { Severity::Error };
    FindingWithoutSubject::new(severity, code, message, hint)
}
