//! The rollback candidates of a service, as `pinnace history SERVICE` lists them.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::{
    CandidateSource, ImageRunOutcome, ListedRevision, OFFERED_TAGS, Pullable, RollbackCandidate, date_queries, earlier,
    newest_first, revision_list, wants_of,
};
use pinnace_core::image::registry::{Build, FEW_PULLS, FactQuery, builds_without_shared_commits};
use pinnace_core::plan::{Detail, SpecImage};
use pinnace_core::reference::commit::commit_in;
use pinnace_core::reference::{Digest, ImageRef, digest_of, short_named};
use pinnace_core::swarm::{Naming, Service};
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::time::{Time, age};
use pinnace_core::wire::v1::{HistoryCandidate, HistoryRevision};

use crate::{Doc, Fit, Input, Table, Text, Tone, signs};

/// The numbers of candidates, newest first, that are looked up in their registry. The first few show whether the
/// registry limits pulls.
pub const LOOKED_UP: [usize; 2] = [FEW_PULLS, 20];
/// The maximum number of differing spec parts that a revision's note lists.
const NAMED_PARTS: usize = 4;

/// The versions that a service can be rolled back to. Images that ran come first, then other images from the service's
/// history, then immutable tags.
pub struct Candidates<'a> {
    /// One candidate per image.
    images: Vec<RollbackCandidate>,
    /// The rows of the table: one per revision, plus one for each image that has no known revision.
    rows: Vec<RollbackCandidate>,
    input: Input<'a>,
    /// The build time and commit of each image, keyed by image reference.
    builds: BTreeMap<String, Build>,
}

/// Returns the registry lookups for the `most` newest candidates.
pub fn lookups(input: &Input<'_>, service: &Service, most: usize) -> BTreeSet<FactQuery> {
    let facts = input.facts;
    let is_wanted = |(at, row): &(usize, RollbackCandidate)| {
        let image = &row.editable_fields.image;
        // Commit tags that the service never had are shown only with `--verbose`, and are not worth a pull.
        let is_commit = ImageRef::parse(image).is_ok_and(|image| commit_in(image.tag_or_latest()).is_some());
        (*at < FEW_PULLS || !facts.counts_pulls(image)) && !(is_commit && row.source == CandidateSource::Registry)
    };
    let rows = earlier(input.world, service, facts, input.now).into_iter().take(most).enumerate();
    let dates = (input.detail == Detail::Full && most > FEW_PULLS).then(|| date_queries(service, facts));
    rows.filter(is_wanted).flat_map(|(_, row)| wants_of(&row, facts)).chain(dates.into_iter().flatten()).collect()
}

impl<'a> Candidates<'a> {
    pub fn of(input: &Input<'a>, service: &Service) -> Self {
        let Input { world, facts, now, .. } = *input;
        let images = earlier(world, service, facts, now);
        let references = images.iter().map(|candidate| candidate.editable_fields.image.as_str());
        let builds = builds_without_shared_commits(references, facts);
        Self { images, rows: revision_list(world, service, facts, now), input: *input, builds }
    }

    pub fn images(&self) -> Vec<HistoryCandidate> {
        self.images.iter().map(|candidate| self.image(candidate)).collect()
    }

    pub fn revisions(&self) -> Vec<HistoryRevision> {
        let revision = |row: &RollbackCandidate| {
            let ListedRevision { id, difference, other_parts } = row.copy.revision()?.clone();
            Some(HistoryRevision {
                id,
                image: SpecImage::new(&row.editable_fields.image),
                is_now: row.is_now,
                last: row.last,
                result: row.run_outcome.label().to_owned(),
                difference: Some(difference).filter(|words| !words.is_empty()),
                has_other_parts: other_parts.is_some(),
            })
        };
        self.rows.iter().filter_map(revision).collect()
    }

    /// Adds the table of rollback candidates to `document`. Tags that the service never had are only counted, except
    /// with `--verbose`.
    pub fn add(&self, document: &mut Doc, service: &str) {
        let is_verbose = self.input.detail == Detail::Full;
        let is_listed = |row: &&RollbackCandidate| is_verbose || row.source != CandidateSource::Registry;
        let has_revisions =
            self.rows.iter().any(|row| row.copy.revision().is_some_and(|revision| revision.other_parts.is_some()));
        let columns = [
            ("IMAGE", Fit::Tag),
            ("REVISION", Fit::Whole),
            ("COMMIT", Fit::Whole),
            ("BUILT", Fit::Whole),
            ("LAST USED", Fit::Whole),
            ("RESULT", Fit::Whole),
            ("NOTES", Fit::Wrap),
        ];
        let mut table = Table::new(0, &columns);
        let ago = |at: Option<Time>| at.map_or_default(|at| self.input.ago(at));
        for row in newest_first(self.rows.clone()).iter().filter(is_listed) {
            let HistoryCandidate { commit, built, .. } = self.image(row);
            let revision = row.copy.revision().filter(|_| has_revisions || is_verbose);
            let last = ago(row.last.filter(|_| row.source != CandidateSource::Registry));
            table.row([
                self.name(row).into(),
                revision.map_or_default(|revision| revision.id.as_str()).into(),
                commit.unwrap_or_default().into(),
                ago(built).into(),
                if row.is_now { Tone::Strong.of("now") } else { last.into() },
                result(row),
                self.notes(row, is_verbose).into(),
            ]);
        }
        if table.is_empty() {
            return;
        }
        document.title(&format!("Current and earlier versions of {service}"));
        document.table(table);
        if let more @ 1.. = self.rows.len() - self.rows.iter().filter(is_listed).count() {
            document.paragraph(
                "",
                Tone::Quiet.prose(format!("`--verbose` also lists {} of this image.", counted(more, "other tag"))),
            );
        }
        if self.rows.iter().filter(is_listed).filter(|row| row.source == CandidateSource::Registry).count()
            >= OFFERED_TAGS
        {
            let note = format!("Only {OFFERED_TAGS} other tags are listed; `inspect --tags` lists all of them.");
            document.paragraph("", Tone::Quiet.prose(note));
        }
        if self.rows.iter().any(|row| !row.is_now) {
            let target = if has_revisions { "REVISION" } else { "IMAGE" };
            document.hint(
                0,
                &("roll back with " + Command::Rollback(service.to_owned(), vec![Flag::To(target.to_string())])),
            );
        }
    }

    fn image(&self, candidate: &RollbackCandidate) -> HistoryCandidate {
        let pullable = Pullable::of(self.input.facts, &candidate.editable_fields.image);
        let build = candidate.build(&self.builds);
        let tag =
            ImageRef::parse(&candidate.editable_fields.image).ok().and_then(|image| image.tag).unwrap_or_default();
        HistoryCandidate {
            image: SpecImage::new(&candidate.editable_fields.image),
            is_now: candidate.is_now,
            last: candidate.last,
            result: candidate.run_outcome.label().to_owned(),
            ran_seconds: candidate.run_outcome.span().map(|span| span.as_secs()),
            available: if pullable == Pullable::Pending { "unknown".to_owned() } else { pullable.label().to_owned() },
            nodes: candidate.nodes.clone(),
            source: candidate.source.label().to_owned(),
            change: candidate.source.change().cloned(),
            built: build.and_then(|build| build.time),
            commit: build.and_then(|build| build.commit_beside(&tag)).map(str::to_owned),
        }
    }

    /// Formats a candidate's image for the table. The short form includes the digest only if two builds share the same
    /// tag.
    fn name(&self, row: &RollbackCandidate) -> String {
        let image = &row.editable_fields.image;
        let name = short_named(image);
        let is_shared = self
            .rows
            .iter()
            .any(|other| other.editable_fields.image != *image && short_named(&other.editable_fields.image) == name);
        match digest_of(image) {
            _ if self.input.detail == Detail::Full || self.input.naming == Naming::Full => {
                signs::with_short_digest(image)
            }
            Some(digest) if is_shared => format!("{name}@{}", digest.short()),
            _ => name,
        }
    }

    fn notes(&self, row: &RollbackCandidate, is_verbose: bool) -> String {
        let candidate = self.image(row);
        let mut notes = Vec::new();
        if candidate.image.digest.is_none() && Digest::parse(&row.editable_fields.image).is_none() {
            notes.push("no digest".to_owned());
        }
        if is_verbose || Pullable::of(self.input.facts, &row.editable_fields.image) == Pullable::Gone {
            notes.push(format!("registry: {}", candidate.available));
        }
        if is_verbose && !candidate.nodes.is_empty() {
            notes.push(format!("the image ran on {}", candidate.nodes.join(",")));
        }
        if is_verbose {
            notes.push(format!("origin: {}", candidate.change.as_deref().unwrap_or(&candidate.source)));
        }
        let has_revisions =
            self.rows.iter().any(|row| row.copy.revision().is_some_and(|revision| revision.other_parts.is_some()));
        let other_parts = row.copy.revision().and_then(|revision| revision.other_parts.as_deref()).unwrap_or_default();
        if !is_verbose && !other_parts.is_empty() {
            notes.push(format!("differs in {}", join_names(other_parts, NAMED_PARTS)));
        } else if is_verbose || row.copy.revision().map_or(has_revisions, |revision| revision.other_parts.is_some()) {
            notes.push(row.copy.describe().to_owned());
        }
        notes.retain(|note| !note.is_empty());
        notes.join("; ")
    }
}

fn result(row: &RollbackCandidate) -> Text {
    if row.is_rolled_back || row.run_outcome == ImageRunOutcome::Never {
        return if row.run_outcome.has_failed() { Tone::Bad } else { Tone::Plain }.of(row.describe_outcome());
    }
    if row.run_outcome == ImageRunOutcome::Unknown {
        return Text::from("unknown");
    }
    let ran = row.run_outcome.span().map_or_default(|span| format!(" {}+", age(span)));
    let tone = if row.run_outcome.has_failed() { Tone::Bad } else { Tone::Plain };
    tone.of(format!("{}{ran}", row.run_outcome.label().replace('-', " ")))
}
