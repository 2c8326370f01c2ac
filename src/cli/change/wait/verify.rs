//! `pinnace wait --verify`: requests the given URLs once the services work.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::rollout::may_route;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::problem::Problem;
use pinnace_core::wire::v1::VerifiedSite;
use pinnace_engine::sites::{NamedSites, SiteCheck, SiteCheckState};
use pinnace_pages::{Doc, Tone};

use crate::cli::change::progress_text;
use crate::cli::connect::session::Session;

pub(super) struct Verified {
    name: String,
    end: SiteEnd,
}

enum SiteEnd {
    /// The site passed. The text describes its response.
    Passed(String),
    Unverified(String),
    Failed(Problem),
}

impl Verified {
    pub fn problem(&self) -> Option<&Problem> {
        if let SiteEnd::Failed(problem) = &self.end { Some(problem) } else { None }
    }

    pub fn to_json(&self) -> VerifiedSite {
        let (SiteEnd::Passed(text) | SiteEnd::Unverified(text) | SiteEnd::Failed(Problem { why: text, .. })) =
            &self.end;
        VerifiedSite { url: self.name.clone(), passed: matches!(self.end, SiteEnd::Passed(_)), text: text.clone() }
    }

    pub fn add_to(&self, document: &mut Doc) {
        match &self.end {
            SiteEnd::Passed(text) => document.paragraph(Tone::Good.of("  ✓ "), format!("{}: {text}", self.name)),
            SiteEnd::Unverified(text) => document.paragraph(Tone::Warning.of("  ! "), format!("{}: {text}", self.name)),
            SiteEnd::Failed(problem) => {
                document.paragraph(Tone::Bad.of("✖ "), Tone::Strong.of(format!("{}: ", self.name)) + &problem.why);
            }
        }
    }
}

/// Requests all sites concurrently until each has a result. At the `deadline`, a site fails unless its last response
/// was good.
pub(super) async fn run(
    session: &Session,
    group: &GroupKey,
    sites: Vec<NamedSites>,
    services: &[&Service],
    deadline: Duration,
) -> Vec<Verified> {
    let (docker, stuck) = (&session.cluster.docker, session.config.settings.stuck());
    let is_relabelled = |service: &&&Service| {
        service.previous_differs.iter().any(|part| part.names.iter().any(|name| may_route(&part.path, name)))
    };
    let relabelled = services.iter().filter(is_relabelled).filter_map(|service| service.updated).max();
    let check = async |sites: NamedSites| {
        let name = sites.name.clone();
        let mut check = SiteCheck::new(
            sites,
            group.name.clone(),
            services.iter().map(|service| service.id.clone()).collect(),
            relabelled,
        );
        let mut printed = BTreeSet::new();
        let end = loop {
            let (text, is_confirming) = match check.look(docker, stuck, Some(deadline)).await {
                SiteCheckState::Passed(text) => break SiteEnd::Passed(text),
                SiteCheckState::Unverified(text) => break SiteEnd::Unverified(text),
                SiteCheckState::Failed(problem) => break SiteEnd::Failed(problem),
                SiteCheckState::Waits(text) if docker.clock().boottime() >= deadline => {
                    break SiteEnd::Failed(Problem::new(
                        format!("timed out: {text}"),
                        "wait with a longer `--timeout`",
                    ));
                }
                SiteCheckState::Confirms(text) => (format!("{name}: {text}"), true),
                SiteCheckState::Waits(text) => (format!("{name}: {text}"), false),
            };
            // A log gets only the reasons for waiting, each once. A terminal redraws one line.
            let is_news = !progress_text::is_logged(session) || (!is_confirming && printed.insert(text.clone()));
            if is_news {
                progress_text::tell(session, &text);
            }
            tokio::time::sleep(SiteCheck::PAUSE).await;
        };
        Verified { name, end }
    };
    join_all(sites.into_iter().map(check)).await
}
