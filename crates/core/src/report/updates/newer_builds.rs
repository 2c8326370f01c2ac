//! What is newer where no version says so: a later commit, or a local image that was built again.

use super::{Level, Offer, Outdated, Unread, misfit};
use crate::history::rebuilt::local_name;
use crate::history::{Reversal, RolledBack};
use crate::image::registry::tags::{CommitTags, Coverage, DateReach};
use crate::image::registry::{Build, Facts};
use crate::plan::Rebuilt;
use crate::reference::commit::{DIGITS, shortened};
use crate::reference::{ImageRef, short_named};
use crate::swarm::Service;
use crate::text::command::Command;
use crate::world::World;

/// A service with what decides whether an image is offered to it.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub service: &'a Service,
    pub image: &'a ImageRef,
    pub rolled_back: &'a RolledBack,
    pub world: &'a World,
    pub facts: &'a Facts,
}

impl Outdated {
    pub(super) fn note_later_commit(&mut self, subject: Subject<'_>, commits: &CommitTags, reach: DateReach) {
        let Subject { image, facts, .. } = subject;
        if reach == DateReach::None {
            self.notes.push(format!("an update takes no other commit; {} lists later ones", Command::Outdated));
            return;
        }
        if !self.is_pending {
            self.date_queries.extend(commits.probe(facts));
        }
        self.date_queries.extend(commits.queries(reach, facts));
        self.date_queries.extend(Build::queries([image.text.as_str()], facts));
        self.is_pending |= !self.date_queries.is_empty();

        let read = commits.read(facts);
        let coverage = commits.coverage_of(read.len());
        if coverage.is_some() && reach == DateReach::Usual && facts.reads_dates(&image.host) {
            self.unread.insert(Unread::Dates);
        }
        let running = Build::of(&image.text, facts).filter(|build| build.time.is_some());
        let later =
            read.iter().take_while(|(_, build)| running.as_ref().is_some_and(|running| build.time > running.time));
        let offer = later.into_iter().find_map(|(tag, build)| self.offer_of(subject, tag, build));
        let is_unordered = |running: &Build| {
            read.iter().any(|(_, build)| {
                build.digest != running.digest && build.time.is_none_or(|time| Some(time) == running.time)
            })
        };
        if let Some(offer) = offer {
            let among = |coverage: Coverage| {
                format!("{} is the {}, out of {}", offer.word(), coverage.describe(), coverage.listed)
            };
            self.offer_notes.extend(coverage.map(among));
            self.offers.push(offer);
        } else if !self.is_pending {
            self.unknown = match (&running, coverage) {
                _ if facts.counts_pulls(&image.text) => {
                    Some(format!("commits go by their dates, and {} counts each as a pull", image.host))
                }
                (None, _) => Some("commits go by their dates, and that of its image is not known".to_owned()),
                (_, Some(coverage)) => {
                    Some(format!("what runs is the {}, out of {}", coverage.describe(), coverage.listed))
                }
                (Some(running), None) => {
                    is_unordered(running).then(|| "the builds state no times that tell them apart".to_owned())
                }
            };
        }
        if facts.is_exhausted(&image.host) {
            self.has_failed = true;
            self.notes.push(format!("{} is rate-limiting requests, so no more dates are read", image.host));
        }
    }

    /// Returns the offer of a later commit, or notes why there is none.
    fn offer_of(&mut self, subject: Subject<'_>, tag: &str, build: &Build) -> Option<Offer> {
        let image = ImageRef { tag: Some(tag.to_owned()), ..subject.image.clone() };
        let reversal = subject.rolled_back.find(&image, Some(&build.digest)).map(Reversal::describe);
        if let Some(why) = reversal.or_else(|| misfit(subject, build.platforms.as_deref())) {
            self.notes.push(format!("{} {why}", shortened(tag, DIGITS)));
            return None;
        }
        Some(Offer::new(Level::Commit, tag, format!("{}:{tag}", image.repository()), Some(build)))
    }

    /// Compares a service with what its node has built under its tag; returns whether it runs such an image.
    pub(super) fn note_rebuilt(&mut self, subject: Subject<'_>) -> bool {
        let Subject { service, world, facts, .. } = subject;
        let Some(local) = local_name(service, world).and_then(|name| facts.local_build(&name.text)) else {
            return false;
        };
        let rebuilt = Rebuilt::of(service, world, facts).filter(|rebuilt| rebuilt.is_new_to(service));
        self.moved = Rebuilt::is_known(service, world, facts).then_some(rebuilt.is_some());
        let Some(rebuilt) = rebuilt else { return true };

        let running = rebuilt.replaced_id.as_ref().map_or(service.image(), |id| id.as_str());
        self.date_queries.extend(Build::queries([running], facts));
        self.set_build(Build::of(running, facts).as_ref(), "");
        match ImageRef::parse(rebuilt.id.as_str()).ok().and_then(|id| subject.rolled_back.find(&id, None)) {
            Some(reversal) => {
                self.notes.push(format!("what {} names now {}", short_named(&rebuilt.name), reversal.describe()));
            }
            None => self.offers.push(Offer::new(
                Level::Digest,
                subject.image.tag_or_latest(),
                rebuilt.name,
                Some(&local.build),
            )),
        }
        true
    }
}
