//! Lists a group's releases with what changed in each, for commands and the console.

use crate::journal::{GroupReleases, Release, SpecStanding};
use crate::plan::PartChange;
use crate::swarm::IMAGE;
use crate::text::grouping::grouped_as_met;
use crate::text::name_list::counted;
use crate::text::{clean, join_names};

/// The maximum number of services listed by name for one difference between releases.
const NAMED: usize = 4;

pub struct ReleaseRow<'a> {
    pub release: &'a Release,
    pub runs_now: bool,
    before: Option<&'a Release>,
}

impl<'a> ReleaseRow<'a> {
    /// Returns a row for each readable release, highest number first.
    pub fn list(releases: &'a GroupReleases) -> Vec<Self> {
        let mut sorted: Vec<&Release> = releases.kept.iter().collect();
        sorted.sort_by_key(|release| std::cmp::Reverse(release.number));
        let row = |(at, release): (usize, &&'a Release)| Self {
            release,
            runs_now: releases.is_present(release),
            before: sorted.get(at + 1).copied(),
        };
        sorted.iter().enumerate().map(row).collect()
    }

    /// Describes how the release differs from the release before it, such as `api, worker 2.9.0`, `api DB_POOL added`
    /// or `mailer removed`.
    pub fn changes(&self) -> Vec<String> {
        let services = &self.release.services;
        let mut found: Vec<(String, &str)> = Vec::new();
        for service in services.iter().filter(|service| service.standing == SpecStanding::Unproven) {
            found.push(("not seen working".to_owned(), &service.spec.short_name));
        }
        for service in services.iter().filter(|service| service.crashed_later) {
            found.push(("crashed later".to_owned(), &service.spec.short_name));
        }
        for service in services {
            let name = service.spec.short_name.as_str();
            if self.before.is_some_and(|before| before.service(&service.spec.name).is_none()) {
                found.push(("added".to_owned(), name));
            }
            found.extend(service.changes.iter().map(|change| (describe(change), name)));
        }
        for service in self.before.iter().flat_map(|before| &before.services) {
            if self.release.service(&service.spec.name).is_none() {
                found.push(("removed".to_owned(), &service.spec.short_name));
            }
        }
        let oldest = self.before.is_none().then(|| format!("the oldest, with {}", counted(services.len(), "service")));
        let former = self.release.predates_group.then(|| "from before the services were removed".to_owned());
        let changes =
            grouped_as_met(found).into_iter().map(|(what, names)| format!("{} {what}", join_names(&names, NAMED)));
        former.into_iter().chain(oldest).chain(changes).map(|text| clean(&text)).collect()
    }
}

fn describe(change: &PartChange) -> String {
    match &change.values {
        Some([_, to]) if change.key.path == IMAGE => to.clone(),
        Some([_, to]) => format!("{} {to}", change.word),
        None if change.key.path.ends_with("/Env") && !change.key.name.is_empty() => change.detail(),
        None => format!("{} {}", change.word, change.detail()),
    }
}
