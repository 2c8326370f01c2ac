//! `pinnace pins --write` writes a stack's pins into its stack file, and `pinnace check --stack-file` checks a stack
//! file before a deploy.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use pinnace_core::finding::{Code, Finding};
use pinnace_core::history::{RolledBack, returned};
use pinnace_core::image::registry::Facts;
use pinnace_core::pinning::stack_file::{self, Variables};
use pinnace_core::pinning::{self, export};
use pinnace_core::pins;
use pinnace_core::plan::{Goal, Scope, ServiceFate};
use pinnace_core::planner::check::similar_stack::similar_stack;
use pinnace_core::planner::check::stack_file::NamedText;
use pinnace_core::planner::{check, data_at_stake_later};
use pinnace_core::swarm::{GroupKey, GroupKind, member_of};
use pinnace_core::text::command::Command;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::saved_text::decode_exactly;
use pinnace_core::world::World;
use pinnace_core::world::selector::{self, NameMatchError};
use pinnace_engine::docker::{Rotate, StackCommand, StackInput};
use pinnace_engine::shared_files::rewrite;
use pinnace_engine::text_files::{InputFileKind, is_standard_stream, name_of, read_file, read_text};

use super::check::{CheckReport, findings, report};
use super::pin_edit::EditedPinDoc;
use super::trust_coverage::{TrustCoverage, warn_of_idle_rules};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, trouble, usage};

const SAME_FILE: &str = "use the same file and environment variables as for `docker stack deploy`";

pub(super) fn variables() -> Variables {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect()
}

fn unusable(file: &Path, why: impl std::fmt::Display) -> Failure {
    usage(format!("{}: {why}", name_of(file)), SAME_FILE)
}

fn stack(world: &World, name: &str) -> Result<(GroupKey, Scope), Failure> {
    let (group, scope) = selector::target(world, name)?;
    if group.kind != GroupKind::Stack {
        return Err(usage(
            format!("{group} is not a stack, so it has no stack file"),
            Command::PermanentFix(group.to_string()).shows("how to make its pins permanent"),
        ));
    }
    Ok((group, scope))
}

/// Validates a stack name and returns its key. The name is taken literally, and the stack does not have to exist.
pub(super) fn named_stack(name: &str) -> Result<GroupKey, Failure> {
    let name = name.strip_prefix("stack/").unwrap_or(name).to_owned();
    let is_letter = |character: char| character.is_ascii_alphanumeric();
    if !name.starts_with(is_letter) || !name.chars().all(|character| is_letter(character) || "-_.".contains(character))
    {
        return Err(usage(
            format!("`{name}` is not a valid stack name"),
            "use the same name as for `docker stack deploy`; check for an unset shell variable",
        ));
    }
    Ok(GroupKey { kind: GroupKind::Stack, name })
}

/// Writes the images from pins and rollbacks into a stack file. Exits with 1 if some images must be set by hand.
pub async fn write(cli: &CliContext, name: &str, file: &Path) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    session.cluster.check_owners(&mut world).await;
    let (group, scope) = stack(&world, name)?;
    let (doc, mut facts) = (pins::read(&session.pins_in_force(&mut world, &group).await?), session.facts());
    if let Some(entry) = world.history(&group).unfinished() {
        let message = format!("not written: a change to {group} is {}, so the pins may still change", entry.outcome());
        let hint = format!(
            "wait for the change to finish; if it was interrupted, end it with {}",
            Command::Resume(entry.ticket.name(), Vec::new())
        );
        return Err(Failure::new(Exit::Choice, message, hint));
    }
    session
        .cluster
        .learn(&mut world, &mut Facts::default(), |world, _| returned::in_group(world, &group).wants)
        .await?;
    session.cluster.learn(&mut world, &mut facts, |world, facts| check::queries(&group, &doc, world, facts)).await?;
    let images = export::lasting_images((&group, &scope), &doc, &world, &facts).into_iter();
    let images: BTreeMap<String, String> = images.map(|(service, image)| (member_of(service), image)).collect();
    let bytes = read_file(file, InputFileKind::StackFile).map_err(|why| unusable(file, why))?;
    let (text, encoding) = decode_exactly(bytes).map_err(|why| unusable(file, why))?;
    let written = stack_file::write(&text, &images, &variables()).map_err(|why| unusable(file, why))?;
    let (out, is_filter) = (&session.out, is_standard_stream(file));
    if !is_filter && !written.changed.is_empty() {
        let failed =
            |why| usage(format!("cannot write {}: {why}", file.display()), "make the file and its folder writable");
        rewrite(file, &encoding.encode(&written.text)).map_err(failed)?;
    }
    let say = |line: &str| if is_filter { out.note(&clean(line)) } else { out.line(&clean(line)) };
    if is_filter {
        out.bytes(&encoding.encode(&written.text));
    }
    if session.out.is_json && !is_filter {
        out.json(&written);
    } else {
        for line in &written.changed {
            say(&format!("{}:{}", name_of(file), line.line));
            say(&format!("-{}", line.before));
            say(&format!("+{}", line.after));
        }
        written.left.iter().for_each(|left| say(&format!("{}: not written: {}", left.service, left.todo)));
        if written.changed.is_empty() && written.left.is_empty() {
            say(if images.is_empty() {
                "nothing to write: nothing is pinned, and nothing was rolled back"
            } else {
                "nothing to write: the file already has these images"
            });
        }
    }
    Ok(if written.left.is_empty() { Exit::Done } else { Exit::Trouble })
}

/// Returns findings about the data that the new databases in a stack file could lose later. Returns `None` if the
/// Docker CLI is unavailable, because only the Docker CLI can turn a stack file into service specs.
async fn new_databases(
    session: &Session,
    world: &World,
    group: &GroupKey,
    files: &[PathBuf],
    env_files: &[PathBuf],
) -> Option<Vec<Finding>> {
    let command = StackCommand {
        stack: group.name.clone(),
        input: StackInput::read(files, env_files, &variables()).ok()?,
        prune: false,
        with_registry_auth: false,
        resolve_image: "never".to_owned(),
        logins: session.cluster.credentials().clone(),
        rotate: Rotate::No,
    };
    let docker = &session.cluster.docker;
    let proposal = docker.propose_stack(&command, docker.rehearse(&command).await.ok()?).await.ok()?;
    let new = proposal.services.iter().filter(|service| matches!(service.fate, ServiceFate::Created(_)));
    Some(new.filter_map(|service| data_at_stake_later(world, &service.after)).collect())
}

/// Checks the images in stack files before a deploy. Exits with 1 if a finding is an error.
pub async fn check(
    cli: &CliContext,
    name: &str,
    files: &[PathBuf],
    env_files: &[PathBuf],
    allow: &[Code],
) -> Result<Exit, Failure> {
    let variables =
        StackInput::variables(env_files, &variables()).map_err(|why| usage(why, "fix the error, and check again"))?;
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    if let Some(mistake) = &session.config.settings.locked_by {
        let message =
            format!("not checked: the error in line {} of the configuration may hide a trust rule", mistake.line);
        return Err(trouble(message, Command::CheckConfig.lists("the errors")));
    }
    let (group, scope) = match selector::target(&world, name) {
        Err(NameMatchError::Unknown { .. }) => {
            let group = named_stack(name)?;
            let name = &group.name;
            session.out.remark(&format!("the swarm has no stack `{name}`: checking the file as for a first deploy"));
            (group, Scope::Group)
        }
        _ => stack(&world, name)?,
    };
    let mut texts = Vec::new();
    for file in files {
        let text = read_text(file, InputFileKind::StackFile).map_err(|why| unusable(file, why))?;
        texts.push(NamedText { name: name_of(file), text });
    }
    let mut images = check::stack_file::images(&group.name, &texts, &variables).map_err(|why| usage(why, SAME_FILE))?;
    images.retain(|file| {
        scope == Scope::Group
            || world.members(&group).any(|service| service.name == file.service && scope.holds(service))
    });
    if images.is_empty() {
        return Err(usage(
            format!("`{name}` is a service of {group}, but is not in the stack file"),
            "specify a stack; for a first deploy, write its name as `stack/NAME`",
        ));
    }
    let (in_force, mut facts) = (session.pins_in_force(&mut world, &group).await?, session.facts());
    let mut past = RolledBack::queries(&world, &group);
    past.extend(world.members(&group).filter_map(|service| RolledBack::task_query(&world, service)));
    session.cluster.read(&mut world, past).await?;
    session.cluster.look_up(&mut facts, |facts| check::stack_file::queries(&images, facts)).await;
    let mut found = Vec::from_iter(similar_stack(&group, &images, &world));
    // Docker uses `latest` for an image without a tag.
    let texts: Vec<String> = images.iter().map(|file| file.image.with_tag()).collect();
    let as_pins = images.iter().zip(&texts).map(|(image, text)| (image.service.as_str(), text.as_str()));
    if let Goal::Pins { text, set, .. } = pinning::goal(&world, &group, &in_force, as_pins) {
        let edited = EditedPinDoc { text, set, remarks: Vec::new() };
        let all = findings(&session, &mut world, &mut facts, &group, edited).await?.into_iter();
        let names: BTreeSet<&String> = images.iter().map(|file| &file.service).collect();
        let is_meant = |services: &[String]| services.is_empty() || services.iter().any(|name| names.contains(name));
        found.extend(all.filter(|finding| !finding.is(Code::WillBeOverwritten) && is_meant(&finding.services)));
    }
    // This comes last, because it uses the build times that the checks of pins have read.
    found.extend(check::stack_file::check(&group, &images, &pins::read(&in_force), &world, &facts));
    if images.iter().any(|file| world.service_named(&file.service).is_none())
        && !files.iter().any(|file| is_standard_stream(file))
    {
        found.extend(Box::pin(new_databases(&session, &world, &group, files, env_files)).await.unwrap_or_default());
    }
    let images: Vec<_> = images.into_iter().map(|file| file.image).collect();
    let trust = session.config.settings.trust.iter().map(|rule| TrustCoverage::of(rule, &images)).collect();
    let checked = CheckReport { what: counted(images.len(), "image"), trust };
    warn_of_idle_rules(&session, &world, images);
    Ok(report(&session.out, &group, &checked, found, allow))
}
