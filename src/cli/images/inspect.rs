//! `pinnace inspect`: shows what an image is, and whether it satisfies a contract.
//!
//! The registry is asked directly. The engine, if one answers, contributes only its list of insecure registries.
//! Without an engine, registries on this machine are contacted over plain HTTP, as an engine does by default.

use std::collections::BTreeMap;
use std::path::Path;

use pinnace_core::image::contract::{Contract, ContractError};
use pinnace_core::image::registry::{Facts, ImageFilesState};
use pinnace_core::image::{contract, failure};
use pinnace_core::reference::commit::may_be_shortened;
use pinnace_core::reference::{ImageRef, Platform};
use pinnace_core::report::inspect;
use pinnace_core::report::inspect::{ContractVerdict, InspectionInput, MissingInfo};
use pinnace_core::text::size::size;
use pinnace_engine::registry::RegistrySettings;
use pinnace_engine::text_files::{InputFileKind, read_text};

use super::{short_forms, tag_list};
use crate::cli::args::InspectArgs;
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::{Exit, Failure, trouble, usage};

/// Prints information about an image. Exits with 1 if the image cannot be read, or the contract is broken or could not
/// be checked completely.
pub async fn run(cli: &CliContext, asked: &InspectArgs) -> Result<Exit, Failure> {
    let mut session = Session::open_anyway(cli)?;
    session.cluster =
        session.cluster.clone().with_registries(RegistrySettings { plain_http: asked.plain_http.clone() });
    // A plain name such as `redis` always means the image, even if a service has the same name.
    let may_be_service = asked.reference.contains('_') && !asked.reference.contains([':', '/']);
    let may_be_printed = (asked.reference.contains([':', '@']) || may_be_shortened(&asked.reference))
        && pinnace_core::pinning::short_forms::may_be_short(&asked.reference);
    let world = if may_be_service || may_be_printed { session.world().await.ok() } else { None };
    let reference = match world.as_ref().and_then(|world| world.service_named(&asked.reference)) {
        Some(service) => service.image().to_owned(),
        None => short_forms::complete(&session, world.as_ref(), Vec::new(), &asked.reference).await?,
    };
    let image = ImageRef::parse(&reference).map_err(|error| {
        let message =
            format!("`{}` is not a valid image reference (at character {}): {error}", asked.reference, error.at + 1);
        usage(message, "write `[registry[:port]/]repository[:tag][@sha256:…]`")
    })?;
    let platform = asked.platform.as_deref().map(platform).transpose()?;
    let contract = asked.contract.as_deref().map(|name| contract_of(&session, name)).transpose()?;
    let cluster = &session.cluster;
    if asked.tags {
        return tag_list::run(&session, &image, asked).await;
    }
    let (nothing, mut facts, mut files) = (Facts::default(), session.facts(), BTreeMap::new());
    let unread = BTreeMap::new();
    let (platform, contract) = (platform.as_ref(), contract.as_ref());
    let configured = Facts::default().with_bases(&session.config.settings.bases);
    let base = configured.base_of(&image);
    let start = InspectionInput { image: &image, facts: &nothing, platform, base, contract, files: &unread };
    cluster.look_up(&mut facts, |facts| InspectionInput { facts, ..start }.queries()).await;
    let view = InspectionInput { facts: &facts, ..start };
    let mut to_read = view.unread();
    if asked.files
        && let Ok(about) = view.shown()
        && !to_read.iter().any(|known| known.manifest == about.manifest)
    {
        to_read.push(about);
    }
    for about in to_read {
        if !session.out.is_json {
            let on = about.platform.as_ref().map_or_default(|platform| format!(" for {platform}"));
            session.out.remark(&format!("reading {} of layers{on} …", size(about.size())));
        }
        files.insert(about.manifest.clone(), cluster.files(&image, about, |_| ()).await);
    }
    let view = InspectionInput { files: &files, ..view };
    let now = session.cluster.docker.clock().now();
    let files = view.shown().ok().and_then(|about| view.files.get(&about.manifest));
    let output = view.wire(asked.files);
    match &output {
        Ok(wire) if session.out.is_json => session.out.json(wire),
        Ok(_) => {
            let mut all = view.sections(now, offset());
            // The files belong to the last section.
            if let Some(last) = all.last_mut() {
                let wanted = files.and_then(ImageFilesState::known).filter(|_| asked.files).unwrap_or_default();
                last.lines.extend(inspect::listed(wanted).map(inspect::file));
            }
            session.out.sections(&all);
        }
        // Partial information, such as the digest or the platforms, is still useful to a person.
        Err(_) if !session.out.is_json && view.named().is_ok() => session.out.sections(&view.sections(now, offset())),
        Err(_) => {}
    }
    if let Err(lack) = output {
        return Err(lacking(&view, &lack));
    }
    if let Some(ImageFilesState::Failed(why)) = files {
        let hint = "run the command again; the download restarts from the first layer";
        return Err(trouble(format!("cannot read the files of {}: {}", view.image, why.text()), hint));
    }
    Ok(match view.verdict() {
        Some(ContractVerdict::Broken(_)) => Exit::Trouble,
        Some(ContractVerdict::Kept(true)) => Exit::Done,
        None if view.contract.is_none() => Exit::Done,
        None | Some(ContractVerdict::Kept(false)) => {
            return Err(trouble("the contract check is incomplete", "see what is missing above"));
        }
    })
}

fn lacking(view: &InspectionInput<'_>, lack: &MissingInfo) -> Failure {
    match lack {
        MissingInfo::Failed(why) => {
            let finding = failure(view.image, why, false);
            let hint = format!("add `--plain-http {}` to allow plain HTTP for this command", view.image.host);
            trouble(finding.message, if why.is_plain_http() { hint } else { finding.hint.into() })
        }
        MissingInfo::OtherPlatforms(platform, made) => {
            let made: Vec<String> = made.iter().map(ToString::to_string).collect();
            trouble(
                format!("{} is not built for {platform}", view.image),
                format!("choose one of: {}", made.join(", ")),
            )
        }
        MissingInfo::Pending => {
            trouble(format!("the details of {} are incomplete", view.image), "run the command again")
        }
    }
}

fn platform(text: &str) -> Result<Platform, Failure> {
    match text.split_once('/') {
        Some((os, architecture)) if !os.is_empty() && !architecture.is_empty() && !architecture.contains('/') => {
            Ok(Platform::new(os, architecture))
        }
        _ => Err(usage(format!("`{text}` is not a platform"), "write `os/architecture`, such as `linux/arm64`")),
    }
}

/// Looks up a contract by name. If `name` is `-`, contains a `/` or ends in `.toml`, the contract is read from that
/// file instead.
fn contract_of(session: &Session, name: &str) -> Result<Contract, Failure> {
    let is_file = name == "-" || name.contains('/') || Path::new(name).extension().is_some_and(|end| end == "toml");
    if !is_file {
        return session.config.contracts.get(name).map_err(|problem| usage(problem.why, problem.hint));
    }
    let text = read_text(Path::new(name), InputFileKind::Configuration)
        .map_err(|error| usage(format!("cannot read the contract {name}: {error}"), "specify a readable TOML file"))?;
    let stem = Path::new(name).file_stem().map_or_default(|stem| stem.to_string_lossy().into_owned());
    contract::read(&stem, &text).map_err(|mistakes| {
        let all: Vec<String> = mistakes.iter().map(ContractError::to_string).collect();
        let hint =
            mistakes.iter().map(|mistake| mistake.hint.as_str()).find(|hint| !hint.is_empty()).unwrap_or_default();
        usage(format!("the contract {name} cannot be used: {}", all.join("; ")), hint)
    })
}
