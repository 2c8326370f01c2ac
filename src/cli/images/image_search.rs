//! `pinnace where`: shows where an image, a base image or a package runs, in all clusters.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use pinnace_core::image::registry::Facts;
use pinnace_core::reference::RefError;
use pinnace_core::report::image_search::{ImageUse, ImageUseState, NewerBuild, SearchResult, SearchSubject, search};
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::wire::v1::{SearchedCluster, WhereOutput};
use pinnace_core::world::{Observation, World};
use pinnace_pages::{Doc, Fit, Table, Tone};

use crate::cli::args::SearchArgs;
use crate::cli::connect::clusters::ClusterChoice;
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::several_clusters::{choose, exit_of, is_outside_swarms};
use crate::cli::{Exit, Failure, usage};
use crate::out::Printer;

/// The maximum number of names on one line.
const NAMED: usize = 5;

struct ClusterSearch {
    name: String,
    found: Result<SearchResult, Failure>,
    /// The id of the swarm, or empty if the id is unknown.
    swarm: String,
    /// Why the history of earlier images, and of who deployed them, is incomplete. `None` if the history is complete.
    gap: Option<String>,
}

impl ClusterSearch {
    /// True if both results come from the same swarm, as when two contexts point to different managers of that swarm.
    /// The search results are compared too, because a cloned swarm has the same id as its original, but soon has other
    /// tasks.
    fn repeats(&self, known: &Self) -> bool {
        !self.swarm.is_empty() && self.swarm == known.swarm && self.found.as_ref().ok() == known.found.as_ref().ok()
    }
}

/// Prints where the image runs. Exits with 4 if a cluster does not answer.
pub async fn run(cli: &CliContext, asked: &SearchArgs) -> Result<Exit, Failure> {
    let subject = &subject(asked)?;
    let searches = choose(cli)?.into_iter().map(|choice| Box::pin(search_cluster(cli, choice, subject)));
    let mut all: Vec<ClusterSearch> = Vec::new();
    for found in join_all(searches).await.into_iter().flatten() {
        if !cli.common.context.is_empty() || !all.iter().any(|known| found.repeats(known)) {
            all.push(found);
        }
    }
    if cli.out.is_json {
        cli.out.json(&WhereOutput { subject: subject.to_string(), clusters: all.iter().map(to_wire).collect() });
    } else {
        text(&cli.out, subject, &all);
    }
    let exit = |search: &ClusterSearch| search.found.as_ref().map_or_else(|failure| failure.exit, |_| Exit::Done);
    Ok(exit_of(all.iter().map(exit)))
}

fn subject(asked: &SearchArgs) -> Result<SearchSubject, Failure> {
    let wrong = |text: &str, error: RefError| {
        let message = format!("`{text}` is not a valid image reference (at character {}): {error}", error.at + 1);
        usage(message, "write `[registry[:port]/]repository[:tag]`, or a full digest, `sha256:…`")
    };
    match (&asked.image, &asked.base, &asked.package) {
        (Some(image), ..) => SearchSubject::image(image).map_err(|error| wrong(image, error)),
        (_, Some(base), _) => SearchSubject::base(base).map_err(|error| wrong(base, error)),
        (.., Some(package)) => Ok(SearchSubject::package(package)),
        _ => Err(usage("nothing to search for", "specify a digest or an image")),
    }
}

/// Searches one cluster. Returns `None` to skip a Docker context that the user did not name and whose engine is not
/// part of a swarm.
async fn search_cluster(cli: &CliContext, choice: ClusterChoice, subject: &SearchSubject) -> Option<ClusterSearch> {
    let (name, is_unnamed) = (choice.name.clone(), choice.is_unnamed);
    let own = CliContext { choice: Some(choice), ..cli.clone() };
    let (mut gap, mut swarm) = (None, String::new());
    let found = Box::pin(async {
        let session = Session::open(&own)?;
        let (cluster, mut facts) = (&session.cluster, session.facts());
        let mut world = cluster.world().await?;
        swarm.clone_from(&world.engine.swarm);
        let clock = cluster.docker.clock();
        match cluster.logged_events(&world.engine.swarm).await {
            Ok(events) => drop(world.apply(Observation::Events(events), clock.now())),
            Err(error) => gap = Some(error.to_string()),
        }
        let wants = |world: &World, facts: &Facts| search(subject, world, facts, clock.now()).wants;
        // Continue after an error: the current image of a service is known even without its history.
        if let Err(fault) = cluster.learn(&mut world, &mut facts, wants).await {
            gap.get_or_insert_with(|| fault.why());
        }
        Ok(search(subject, &world, &facts, clock.now()))
    })
    .await;
    if is_unnamed && found.is_err() && is_outside_swarms(&own).await {
        return None;
    }
    Some(ClusterSearch { name, found, swarm, gap })
}

fn to_wire(search: &ClusterSearch) -> SearchedCluster {
    let result = search.found.as_ref();
    let error = result.err().map(|failure| failure.message.clone());
    SearchedCluster {
        cluster: search.name.clone(),
        found: result.map_or_default(|result| result.found.iter().map(Into::into).collect()),
        undecided: result.map_or_default(|result| result.undecided.iter().map(Into::into).collect()),
        gap: search.gap.clone(),
        error,
        hint: result.err().map(|failure| failure.hint.clone()).filter(|hint| !hint.is_empty()),
    }
}

fn text(out: &Printer, subject: &SearchSubject, all: &[ClusterSearch]) {
    let columns = [("CLUSTER", Fit::Name), ("SERVICE", Fit::Name), ("STATE", Fit::Whole), ("IMAGE", Fit::Tag)];
    let mut table = Table::new(0, &columns);
    for (cluster, result) in all.iter().filter_map(|search| Some((&search.name, search.found.as_ref().ok()?))) {
        for found in &result.found {
            let cluster = if all.len() > 1 { cluster } else { "" };
            table.row([cluster, &found.service, found.state.label(), &out.image(&found.image)]);
            table.below(Tone::Quiet.of(format!("↳ {}", details(found))));
        }
    }
    let mut document = Doc::default();
    document.table(table);
    document.gap();
    undecided(&mut document, all);
    for searched in all {
        if let Err(failure) = &searched.found {
            document.paragraph(Tone::Bad.of("✖ "), format!("cluster {}: {}", searched.name, failure.message));
            document.hint(2, &failure.hint);
        } else if let Some(gap) = &searched.gap {
            let text = format!(
                "cluster {}: the history of earlier images, and of who deployed them, is incomplete: {gap}",
                searched.name
            );
            document.paragraph(Tone::Warning.of("! "), text);
        }
    }
    let answered = || all.iter().filter_map(|search| search.found.as_ref().ok());
    let similar: BTreeSet<&str> = answered().flat_map(|result| &result.similar).map(String::as_str).collect();
    if answered().any(|result| !result.found.is_empty()) || similar.is_empty() {
        document.title(&summary(subject, all));
    } else {
        // "Runs in 0 clusters" would be misread as an all-clear for the image that the user meant.
        let names = join_names(&Vec::from_iter(similar), NAMED);
        document.title(&format!("{subject}: no service uses a repository with this exact name, but {names} is in use"));
        document.hint(0, "use the full repository name");
    }
    out.print(&document);
}

/// Summarizes the search: in how many clusters the image runs, and which clusters and services could not be checked.
fn summary(subject: &SearchSubject, all: &[ClusterSearch]) -> String {
    let has = |result: &SearchResult, state| result.found.iter().any(|found| found.state == state);
    let answered: Vec<&SearchResult> = all.iter().filter_map(|search| search.found.as_ref().ok()).collect();
    let (with, without): (Vec<&SearchResult>, _) =
        answered.iter().partition(|result| has(result, ImageUseState::Running));
    let mut parts = vec![format!("{subject}: runs in {} of {}", with.len(), counted(all.len(), "cluster"))];
    let idle = without.iter().filter(|result| has(result, ImageUseState::NotRunning)).count();
    if idle > 0 {
        parts.push(format!("configured but not running in {}", counted(idle, "cluster")));
    }
    let open = answered.iter().flat_map(|result| &result.undecided).filter(|undecided| !undecided.is_earlier).count();
    if open > 0 {
        parts.push(format!("could not check {}", counted(open, "service")));
    }
    let holes: Vec<&str> =
        all.iter().filter(|search| search.found.is_err()).map(|search| search.name.as_str()).collect();
    if !holes.is_empty() {
        parts.push(format!("no answer from {}", holes.join(", ")));
    }
    parts.join("; ")
}

/// Describes one match: since when and on which nodes the service has the image, who deployed it, why it matches, and
/// whether its tag points to a newer build.
fn details(found: &ImageUse) -> String {
    let is_earlier = found.state == ImageUseState::Earlier;
    let mut parts = Vec::new();
    if let Some(at) = found.since {
        let least = if found.or_earlier { " or earlier" } else { "" };
        parts.push(format!(
            "{} {} {}{least}",
            if is_earlier { "until" } else { "since" },
            at.date(offset()),
            &at.clock(offset())[..5]
        ));
    }
    if !found.nodes.is_empty() {
        parts.push(format!("on {}", found.nodes.join(",")));
    }
    if !found.by.is_empty() && !is_earlier {
        parts.push(format!(
            "by {}{}",
            found.by,
            found.change_name.as_ref().map_or_default(|change| format!(", change {change}"))
        ));
    }
    if !found.detail.is_empty() {
        parts.push(found.detail.clone());
    }
    match &found.newer {
        NewerBuild::Exists => parts.push("the tag now points to a newer build".to_owned()),
        NewerBuild::None => {}
        NewerBuild::Unknown(reason) => parts.push(format!("could not check for a newer build: {reason}")),
    }
    parts.join("; ")
}

/// Adds a warning about the services whose images could not be compared, with one line per reason.
fn undecided(document: &mut Doc, all: &[ClusterSearch]) {
    let mut reasons: BTreeMap<(bool, &str), BTreeSet<String>> = BTreeMap::new();
    for (cluster, result) in all.iter().filter_map(|search| Some((&search.name, search.found.as_ref().ok()?))) {
        for unknown in &result.undecided {
            let service =
                if all.len() > 1 { format!("{cluster}/{}", unknown.service) } else { unknown.service.clone() };
            reasons.entry((unknown.is_earlier, &unknown.reason)).or_default().insert(service);
        }
    }
    for ((is_earlier, reason), services) in reasons {
        let which = if is_earlier { "earlier images of " } else { "" };
        let named = join_names(&Vec::from_iter(services), NAMED);
        document.paragraph(Tone::Warning.of("! "), format!("could not check {which}{named}: {reason}"));
    }
}
