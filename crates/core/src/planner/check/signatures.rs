//! Checks that an image is signed as the `[[trust]]` rules require. An image whose signature cannot be verified counts
//! as unsigned.

use super::image_check_input::ImageCheckInput;
use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::image::registry::{Fact, Facts};
use crate::reference::ImageRef;

/// Returns an error if the image lacks a required signature. Returns `None` if the image is signed, needs no signature,
/// or is still being looked up.
pub(crate) fn unsigned(image: &ImageRef, facts: &Facts) -> Option<FindingWithoutSubject> {
    let (why, hint) = match facts.signature_query(image).as_ref().map(|query| facts.signature(query)) {
        None if facts.needs_signature(image) && facts.image(&image.text).answered() => {
            ("its digest is not known".to_owned(), "choose an image that is available in the registry".to_owned())
        }
        Some(Fact::Known { value: Err(why), .. }) => {
            (why.clone(), "sign this digest with `cosign sign`, or correct `[[trust]]` in the configuration".to_owned())
        }
        Some(Fact::Failed { why, .. }) => (why.sentence(&image.host, "signatures"), why.hint(&image.host).into()),
        _ => return None,
    };
    let message = format!("image \"{}\" is not trusted: {why}", image.text);
    Some(FindingWithoutSubject::new(Severity::Error, Code::NotSigned, message, hint))
}

pub(crate) fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let Some(doc) = case.pins() else { return Vec::new() };
    if !case.facts.needs_signature(case.image) {
        return case.each(|_| {
            let parent = case.facts.trust.iter().find_map(|rule| rule.lacking_star(case.image))?;
            let message = format!(
                "the signature is not checked: the trust rule for `{parent}` does not cover repositories below it"
            );
            let hint = format!("write `{parent}/*` in `[[trust]]`");
            Some(FindingWithoutSubject::new(Severity::Info, Code::NotChecked, message, hint))
        });
    }
    case.each(|service| {
        if case.image.digest.is_none() && doc.rules_for(case.group, service).floating == Some(true) {
            let message = format!(
                "image \"{}\" is not pinned to a digest, so a node may pull an unsigned build",
                case.image.text
            );
            let hint = "remove `floating = true`";
            return Some(FindingWithoutSubject::new(Severity::Error, Code::NotSigned, message, hint));
        }
        unsigned(case.image, case.facts)
    })
}
