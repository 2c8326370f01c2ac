//! Applies `--image`, `--pin`, `--unpin` and `--pins` to a group's pin document.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::Finding;
use pinnace_core::pinning;
use pinnace_core::pins::{self, PinScope};
use pinnace_core::plan::Scope;
use pinnace_core::planner::check::members;
use pinnace_core::swarm::{GroupKey, GroupKind, is_postgres, member_of};
use pinnace_core::text::name_list::first_names;
use pinnace_core::text::passwords::without_logins;
use pinnace_core::text::sanitize::quoted;
use pinnace_core::world::{World, selector};
use pinnace_engine::text_files::{InputFileKind, name_of, read_text};

use crate::cli::args::PinEditArgs;
use crate::cli::connect::session::Session;
use crate::cli::images::short_forms::whole_reference;
use crate::cli::{Failure, usage};

/// A group's pin document after the edits from the command line.
#[derive(Default)]
pub struct EditedPinDoc {
    /// The TOML text of the document.
    pub text: String,
    /// Findings about the parts of an imported JSON file that could not be converted to pins.
    pub remarks: Vec<Finding>,
    /// The pins that the command line explicitly sets or clears.
    pub set: BTreeSet<PinScope>,
}

/// Returns the group's current pin document with `edit` applied.
///
/// # Errors
/// If the edit names an unknown service or contradicts itself, or the journal record with the current pins cannot be
/// read.
pub async fn edited(
    session: &Session,
    world: &mut World,
    (group, scope): (&GroupKey, &Scope),
    edit: &PinEditArgs,
) -> Result<EditedPinDoc, Failure> {
    if let Some(file) = &edit.pins {
        if *scope != Scope::Group {
            let hint = format!("specify {} instead of the service, or use `--pin`", quoted(&group.to_string()));
            return Err(usage("`--pins` replaces the pins of a whole stack or database, not of one service", hint));
        }
        let name = name_of(file);
        let text = read_text(file, InputFileKind::Pins)
            .map_err(|error| usage(format!("cannot read {name}: {error}"), "specify a readable TOML file"))?;
        if !pinning::is_json(&text) {
            return Ok(EditedPinDoc { text, ..EditedPinDoc::default() });
        }
        let taken =
            pinning::import(&text, group, world).map_err(|error| usage(format!("{name}: {error}"), error.hint()))?;
        // A pin that the imported spec omits is also cleared in the control plane's spec.
        let instances = world.members(group).filter(|service| is_postgres(service));
        let mut set: BTreeSet<_> = instances.map(|service| PinScope::Member(member_of(service))).collect();
        set.insert(PinScope::Group);
        let known = [&taken.text, &session.pins_in_force(world, group).await?].map(|text| pins::read(text).pins);
        set.retain(|key| known.iter().all(|pins| !pins.contains_key(key)));
        return Ok(EditedPinDoc { text: taken.text, remarks: taken.remarks, set });
    }
    let mut text = session.pins_in_force(world, group).await?;
    let mut changes = Vec::new();
    let pins = edit.pin.iter().map(|pin| match pin.split_once('=') {
        Some((member, image)) => (format!("--pin {pin}"), Some(member), image),
        None => (format!("--pin {pin}"), None, pin.as_str()),
    });
    let own_image = edit.own_image.iter().map(|image| (format!("--image {image}"), None, image.as_str()));
    for (typed, member, image) in pins.chain(own_image) {
        let member = member.filter(|member| *member != ".");
        let is_whole_stack = member.is_none() && *scope == Scope::Group && group.kind == GroupKind::Stack;
        let keys = match is_whole_stack.then(|| pinning::cluster_keys(world, group, image.trim())).flatten() {
            Some(keys) => keys,
            None => vec![key(world, (group, scope), member)?],
        };
        if image.trim().is_empty() {
            let hint = format!("write the image after `=`; `--unpin {}` clears the pin", member.unwrap_or("."));
            return Err(usage(format!("`{typed}` has no image"), hint));
        }
        // Reject credentials, because pins are printed and stored.
        if without_logins(image) != image {
            return Err(usage(
                format!("`{typed}` contains credentials"),
                "remove the credentials, and run `docker login` instead",
            ));
        }
        let change = |key| PinChange { typed: typed.clone(), key, image: Some(image.trim()) };
        changes.extend(keys.into_iter().map(change));
    }
    let in_force = pins::read(&text).pins;
    for member in &edit.unpin {
        // A pin can outlive its service, and must still be removable.
        let left_over = [PinScope::Service(member.clone()), PinScope::Member(member.clone())];
        let key = key(world, (group, scope), (member != ".").then_some(member.as_str())).or_else(|unknown| {
            left_over.into_iter().find(|key| *scope == Scope::Group && in_force.contains_key(key)).ok_or(unknown)
        })?;
        changes.push(PinChange { typed: format!("--unpin {member}"), key, image: None });
    }
    let mut earlier = BTreeMap::new();
    for change in &changes {
        let other = earlier.insert(pinning::synonyms(world, group, &change.key), change);
        if let Some(other) = other.filter(|other| other.image != change.image) {
            let message = format!("`{}` and `{}` conflict: both change the same pin", other.typed, change.typed);
            return Err(usage(message, "remove one of the two options"));
        }
    }
    let mut edits = Vec::new();
    for PinChange { key, image, .. } in changes {
        let image = match image {
            Some(image) => Some(whole_reference(session, world, (group, &key), image).await?),
            None => None,
        };
        edits.push((key, image));
    }
    let set = pinning::edit(&mut text, world, group, &edits);
    Ok(EditedPinDoc { text, set, ..EditedPinDoc::default() })
}

/// A single `--image`, `--pin` or `--unpin` option, resolved to the pin that it changes.
struct PinChange<'a> {
    /// The option as the user typed it, for error messages.
    typed: String,
    key: PinScope,
    /// The image to pin. `None` clears the pin.
    image: Option<&'a str>,
}

fn key(world: &World, (group, scope): (&GroupKey, &Scope), member: Option<&str>) -> Result<PinScope, Failure> {
    let name = |scope: &Scope| match scope {
        Scope::Member(name) | Scope::Service(name) => Some(name.clone()),
        _ => None,
    };
    let named = member.and_then(|member| selector::scope(world, group, member));
    if let (Some(named), Some(own), Some(member)) = (&named, name(scope), member)
        && world.members(group).any(|service| named.holds(service) && !scope.holds(service))
    {
        let hint = format!("run the command on {} instead", quoted(&group.to_string()));
        return Err(usage(format!("`{member}` matches services outside {own}, the target of this command"), hint));
    }
    let member = named.as_ref().and_then(name).or(member.map(str::to_owned)).or_else(|| name(scope));
    let known = || {
        let services = members(group, world);
        format!("write {}/SERVICE, with one of: {}", quoted(&group.name), first_names(&services))
    };
    match member.as_deref() {
        None if group.kind == GroupKind::Stack => Err(usage(
            format!("each service of {group} has its own image, so name a service instead of the stack"),
            known(),
        )),
        None => Ok(PinScope::Group),
        Some(member) => pinning::key_for(world, group, member).ok_or_else(|| {
            usage(
                format!("{group} has no member or service `{member}`"),
                selector::suggest_member(world, group, member),
            )
        }),
    }
}
