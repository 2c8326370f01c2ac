//! Finds updates that have no version number: later commits, and local images that were rebuilt.

use super::{Level, Offer, Outdated, Subject, UnreadRegistryData};
use crate::history::rebuilt::local_name;
use crate::image::registry::Build;
use crate::image::registry::tags::{CommitTags, DateReach};
use crate::plan::Rebuilt;
use crate::reference::short_named;
use crate::text::command::Command;

impl Outdated {
    pub(super) fn note_later_commit(&mut self, subject: Subject<'_>, commits: &CommitTags, reach: DateReach) {
        let Subject { image, facts, .. } = subject;
        if reach == DateReach::None {
            self.notes
                .push(format!("commit tags are not updated automatically; {} lists later commits", Command::Outdated));
            return;
        }
        if !self.is_pending {
            self.date_queries.extend(commits.probe(facts));
        }
        self.date_queries.extend(commits.queries(reach, facts));
        self.date_queries.extend(Build::queries([image.text.as_str()], facts));
        self.is_pending |= !self.date_queries.is_empty();

        let read = commits.read(facts);
        let coverage = commits.coverage(facts);
        let is_refused = read.is_empty() && facts.retains_by_pulls(image);
        if coverage.is_some() && reach == DateReach::Usual && facts.has_free_lookups(&image.host) && !is_refused {
            self.unread.insert(UnreadRegistryData::Dates);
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
        // If only a sample of the dates was read, offer nothing. A key press would take the newest build of the sample
        // as the newest of all.
        if let (Some(offer), None) = (&offer, coverage) {
            self.offers.push(offer.clone());
        } else if !self.is_pending {
            self.unknown = match (&running, coverage) {
                (_, Some(coverage)) if let Some(offer) = &offer => {
                    Some(format!("{} is the {}, out of {}", offer.word(), coverage.describe(), coverage.listed))
                }
                _ if facts.counts_pulls(&image.text) => Some(format!(
                    "commit tags are ordered by build date, and {} counts each date lookup as a pull",
                    image.host
                )),
                (None, _) => {
                    Some("commit tags are ordered by build date, and the running image's date is unknown".to_owned())
                }
                (_, Some(coverage)) => {
                    Some(format!("the running image is the {}, out of {}", coverage.describe(), coverage.listed))
                }
                (Some(running), None) => {
                    is_unordered(running).then(|| "the builds have no dates that tell them apart".to_owned())
                }
            };
        }
        if facts.is_exhausted(&image.host) {
            self.has_failed = true;
            self.notes.push(format!("{} is rate-limiting requests, so no more build dates were read", image.host));
        }
    }

    /// Returns the offer for a later commit. If the commit cannot be offered, records the reason and returns `None`.
    fn offer_of(&mut self, subject: Subject<'_>, tag: &str, build: &Build) -> Option<Offer> {
        let offer = Offer::new(Level::Commit, tag, format!("{}:{tag}", subject.image.repository()), Some(build));
        self.clears(subject, &offer.word(), &offer, Some(build)).then_some(offer)
    }

    /// Adds an available update if the service's image was rebuilt on its node under the same tag. Returns true if the
    /// service uses a locally built image, whether or not that image was rebuilt.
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
        let name = format!("the current build of {}", short_named(&rebuilt.name));
        let offer = Offer::new(Level::Digest, subject.image.tag_or_latest(), rebuilt.name, Some(&local.build));
        let offer = Offer { digest: Some(rebuilt.id), is_local: true, ..offer };
        if self.clears(subject, &name, &offer, None) {
            self.offers.push(offer);
        }
        true
    }
}
