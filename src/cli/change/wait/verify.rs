//! `wait --verify`: asks the sites once the services work.

use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::quoted;
use pinnace_engine::sites::{NamedSites, SiteCheck, SiteStanding};
use serde_json::{Value, json};

use crate::cli::change::progress_text;
use crate::cli::connect::session::Session;
use crate::out::{Document, Text, Tone};

pub(super) struct Verified {
    name: String,
    /// What it answered, or how it fails.
    pub result: Result<String, Problem>,
}

impl Verified {
    pub fn to_json(&self) -> Value {
        let text = self.result.as_ref().unwrap_or_else(|problem| &problem.why);
        json!({ "url": self.name, "passed": self.result.is_ok(), "text": text })
    }

    pub fn add_to(&self, document: &mut Document) {
        match &self.result {
            Ok(text) => document.paragraph(Tone::Good.of("  ✓ "), format!("{}: {text}", self.name)),
            Err(problem) => {
                document.paragraph(Tone::Bad.of("✖ "), Tone::Strong.of(format!("{}: ", self.name)) + &problem.why);
            }
        }
    }
}

/// At the `deadline`, a site has failed unless its last answer was good.
pub(super) async fn run(
    session: &Session,
    group: &GroupKey,
    sites: Vec<NamedSites>,
    services: Vec<ServiceId>,
    deadline: Duration,
    is_quiet: bool,
) -> Vec<Verified> {
    let (docker, stuck) = (&session.cluster.docker, session.config.settings.stuck());
    let check = async |sites: NamedSites| {
        let name = sites.name.clone();
        let mut check = SiteCheck::new(sites, quoted(&group.name), services.clone());
        let mut told = String::new();
        let result = loop {
            let text = match check.look(docker, stuck).await {
                SiteStanding::Passed(text) => break Ok(text),
                SiteStanding::Failed(problem) => break Err(problem),
                SiteStanding::Fails(text) if docker.clock().boottime() >= deadline => {
                    break Err(Problem::new(format!("timed out: {text}"), "wait with a longer `--timeout`"));
                }
                SiteStanding::Open(text) | SiteStanding::Fails(text) => format!("{name}: {text}"),
            };
            if !is_quiet && text != told {
                tell(session, &text);
            }
            told = text;
            tokio::time::sleep(SiteCheck::PAUSE).await;
        };
        Verified { name, result }
    };
    join_all(sites.into_iter().map(check)).await
}

fn tell(session: &Session, text: &str) {
    if progress_text::is_logged(session) {
        progress_text::log(&session.out, session.cluster.docker.clock().now(), Text::from(text));
    } else {
        session.out.redraw(&(Text::from("  ") + Tone::Quiet.of(text)));
    }
}
