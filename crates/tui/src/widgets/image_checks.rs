//! Lists the results of checking an image for a set of services. The image list and the pin table show the same
//! results.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::history::images_had;
use pinnace_core::image::direction::older_by;
use pinnace_core::image::registry::{Fact, LookupError, ResolvedImage};
use pinnace_core::pins::MANIFEST;
use pinnace_core::reference::{ImageRef, Platform, is_named};
use pinnace_core::swarm::{Node, Service};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;
use pinnace_core::text::size::size;
use pinnace_core::time::age;

use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::widgets::pane::Pane;
use crate::widgets::styled_text::{StyledText, plain, styled};
use crate::widgets::{finding, hint};

/// The width of the table column that summarizes an image's checks.
pub(crate) const CHECK: usize = 19;

/// Summarizes a finding in a few words, for a table column.
pub(crate) fn brief(finding: &Finding) -> String {
    if finding.is(Code::FailedHere) { "had problems before".to_owned() } else { clean(&finding.code.replace('-', " ")) }
}

/// What a check is about, for the few checks that the image list treats differently from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckTopic {
    FailedHere,
    /// The image is older than the running one.
    Older,
    Other,
}

/// The result of one check of an image, shown as one item in the list of checks.
#[derive(Clone, Debug)]
pub(crate) struct ImageCheckItem {
    pub sign: &'static str,
    pub role: StyleRole,
    /// A summary in a few words, for a table column.
    pub brief: String,
    pub topic: CheckTopic,
    text: StyledText,
}

impl ImageCheckItem {
    fn new(sign: &'static str, role: StyleRole, brief: impl Into<String>, text: impl AsRef<str>) -> Self {
        let text_role = if matches!(role, StyleRole::Error | StyleRole::Warning) { role } else { StyleRole::Text };
        Self {
            sign,
            role,
            brief: brief.into(),
            topic: CheckTopic::Other,
            text: styled(text_role, clean(text.as_ref())),
        }
    }

    fn passed(brief: impl Into<String>, text: impl AsRef<str>) -> Self {
        Self::new("✓", StyleRole::Ok, brief, text)
    }

    pub(crate) fn error(brief: &str, text: impl AsRef<str>) -> Self {
        Self::new("✖", StyleRole::Error, brief, text)
    }

    pub(crate) fn waiting() -> Self {
        Self::new("…", StyleRole::Dim, "checking", "Asking the registry")
    }

    pub(crate) fn overridden() -> Self {
        Self::new("·", StyleRole::Info, "overridden", "This pin has no effect: every row below has its own pin.")
    }

    pub(crate) fn unfinished() -> Self {
        Self::new("…", StyleRole::Dim, "incomplete tag", "Keep typing, or choose a row.")
    }

    /// Converts a plan's finding to an item in the list of checks. The hint is included only for an error, because the
    /// hints of warnings mention keys that work only on the plan screen.
    pub(crate) fn of_finding(model: &Model, finding: &Finding, lookup: Option<&LookupError>) -> Self {
        let (sign, role) = finding::sign(finding);
        let brief = match lookup {
            Some(why) if finding.severity != Severity::Info => why.brief().into_owned(),
            _ => brief(finding),
        };
        let mut check = Self::new(sign, role, clean(&brief), sentence::statement(&finding.message));
        if finding.is(Code::FailedHere) {
            check.topic = CheckTopic::FailedHere;
        } else if finding.is(Code::Downgrade) && finding.severity != Severity::Error {
            check.topic = CheckTopic::Older;
        }
        if finding.severity == Severity::Error && !finding.hint.is_empty() {
            check.text.push((StyleRole::Text, " ".to_owned()));
            check.text.extend(hint::parts(&finding.hint, model, model.focus.screen));
        }
        check
    }

    pub(crate) fn add_to(&self, pane: &mut Pane<'_>) {
        pane.item(self.role, self.sign, &self.text);
    }

    pub(crate) fn plain(&self) -> String {
        format!("{} {}", self.sign, plain(&self.text))
    }
}

/// An image to check, with the services that would run it.
pub(crate) struct CheckedImage<'a> {
    pub cluster: &'a ClusterState,
    pub services: &'a [&'a Service],
    pub image: &'a str,
}

impl CheckedImage<'_> {
    /// Lists the image's errors and warnings, then the checks that it passed, and then the infos. The first entry is
    /// the most important.
    pub(crate) fn checks<'f>(
        &self,
        model: &Model,
        findings: impl IntoIterator<Item = &'f Finding>,
    ) -> Vec<ImageCheckItem> {
        let facts = &self.cluster.facts;
        let image = ImageRef::parse(self.image).ok().filter(|_| self.image != MANIFEST);
        let fact = image.as_ref().map(|image| facts.image(&image.text));
        let meant = image.as_ref().and_then(|image| Some((image.tag_or_latest(), facts.meant_tag(image)?)));
        if let Some((tag, meant)) = meant {
            return vec![ImageCheckItem::error(
                "no such tag",
                format!("Tag {tag} does not exist. Did you mean {meant}?"),
            )];
        }

        let mut findings: Vec<&Finding> = findings.into_iter().collect();
        findings.sort_by_key(|finding| finding.severity);
        let (risks, infos): (Vec<&Finding>, Vec<&Finding>) =
            findings.into_iter().partition(|finding| finding::severity(finding) != Severity::Info);
        let of_finding = |finding: &&Finding| ImageCheckItem::of_finding(model, finding, fact.and_then(Fact::failed));
        let mut checks: Vec<ImageCheckItem> = risks.iter().map(of_finding).collect();
        match image.zip(fact) {
            Some(_) if risks.iter().any(|finding| finding.is(Code::Broken)) => {}
            Some((image, Fact::Known { value, .. })) => {
                checks.extend(self.older(&image));
                let passed = self.passed(model, &image, value).into_iter();
                // For an image that has failed, a check mark would look like an approval.
                let has_failed = self.is_failing()
                    || risks.iter().any(|finding| finding.is(Code::FailedHere) || finding.is(Code::FailsElsewhere));
                let plain = |check: ImageCheckItem| ImageCheckItem { sign: "·", role: StyleRole::Dim, ..check };
                checks.extend(
                    passed.map(|check| if has_failed && check.role == StyleRole::Ok { plain(check) } else { check }),
                );
            }
            // Any other lookup failure produces a finding.
            Some((_, Fact::Failed { .. })) if risks.iter().all(|finding| finding.severity == Severity::Info) => {
                checks
                    .push(ImageCheckItem::passed("built here", "The image is not in a registry, but the node has it."));
            }
            // The build date may be known before the rest of the lookup.
            Some((image, Fact::Unknown | Fact::Pending)) => {
                checks.extend(self.older(&image).into_iter().chain([ImageCheckItem::waiting()]));
            }
            _ => {}
        }
        checks.extend(infos.iter().map(of_finding));
        checks
    }

    /// Returns a note if the image was built before the running image, unless one of the services has had the image
    /// before.
    fn older(&self, image: &ImageRef) -> Option<ImageCheckItem> {
        let ClusterState { world, facts, .. } = self.cluster;
        let has_had = |service: &&Service| images_had(world, service).into_iter().any(|had| is_named(self.image, had));
        let older_than = |service: &&Service| older_by(&ImageRef::parse(service.image()).ok()?, image, facts);
        let by = self.services.iter().find_map(older_than).filter(|_| !self.services.iter().any(has_had))?;
        let check = ImageCheckItem::new(
            "·",
            StyleRole::Info,
            "older build",
            format!("Built {} before the running image.", age(by)),
        );
        Some(ImageCheckItem { topic: CheckTopic::Older, ..check })
    }

    fn is_failing(&self) -> bool {
        let fails = |service: &&Service| self.cluster.world.state(&service.id).is_trouble();
        self.services.iter().any(|service| fails(service) && is_named(self.image, service.image()))
    }

    fn passed(&self, model: &Model, image: &ImageRef, found: &ResolvedImage) -> Vec<ImageCheckItem> {
        let facts = &self.cluster.facts;
        let signature = facts.signature_query(image).map(|query| facts.signature(&query));
        let mut checks =
            Vec::from_iter(signature.filter(|signature| !signature.answered()).map(|_| ImageCheckItem::waiting()));
        checks.extend(found.platforms.as_deref().and_then(|platforms| self.fit(platforms)));

        let built = facts.image_info(&image.by_digest(&found.digest)).known().and_then(|info| info.created());
        let about = [
            Some(format!("@{}", found.digest.short())),
            facts.image_size(image, &found.digest).map(size),
            built.map(|at| format!("built {} ago", age(model.now.since(at)))),
            facts.allowance(&image.host).map(|left| format!("{} of {} pulls left", left.remaining, left.limit)),
        ];
        checks.push(ImageCheckItem::passed(
            "exists",
            format!("Exists: {}", about.into_iter().flatten().collect::<Vec<_>>().join(", ")),
        ));
        checks
    }

    /// Reports how many of the services' eligible nodes the image's platforms support. Returns `None` if it supports no
    /// node, because a finding reports that case.
    fn fit(&self, platforms: &[Platform]) -> Option<ImageCheckItem> {
        let candidates = self.services.iter().flat_map(|service| self.cluster.world.candidates(service));
        let nodes: BTreeMap<_, &Node> = candidates.map(|node| (&node.id, node)).collect();
        let fitting: Vec<&Node> = nodes.values().copied().filter(|node| platforms.contains(&node.platform)).collect();
        let place = match fitting[..] {
            [] => return None,
            [node] if nodes.len() == 1 => clean(&node.hostname),
            _ if fitting.len() == nodes.len() => format!("all {} nodes", nodes.len()),
            _ => format!("{} of {} nodes", fitting.len(), nodes.len()),
        };
        let used: BTreeSet<String> = fitting.iter().map(|node| node.platform.to_string()).collect();
        let (sign, role) =
            if fitting.len() == nodes.len() { ("✓", StyleRole::Ok) } else { ("!", StyleRole::Warning) };
        Some(ImageCheckItem::new(
            sign,
            role,
            if fitting.len() == nodes.len() { "platform matches".to_owned() } else { format!("{place} only") },
            format!("The image supports the platform of {place} ({})", Vec::from_iter(used).join(", ")),
        ))
    }
}
