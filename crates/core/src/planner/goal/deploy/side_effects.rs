//! Notes about effects of a new spec that are not obvious from the diff, such as losing contact with the services on a
//! network.

use crate::image::registry::FactQuery;
use crate::plan::{Note, PartEdit, Rewrite};
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, MOUNTS, Service};

/// The environment variables that set a database's password only when its image first initializes the data directory.
const INITIAL_PASSWORDS: [&str; 7] = [
    "POSTGRES_PASSWORD",
    "MYSQL_ROOT_PASSWORD",
    "MYSQL_PASSWORD",
    "MARIADB_ROOT_PASSWORD",
    "MARIADB_PASSWORD",
    "MONGO_INITDB_ROOT_PASSWORD",
    "DOCKER_INFLUXDB_INIT_PASSWORD",
];

pub(super) fn notes(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    after: &Service,
    rewrite: &Rewrite,
) -> Vec<Note> {
    let mut notes = lost_networks(input, draft, service, after);
    notes.extend(initial_password(service, rewrite));
    notes
}

fn lost_networks(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, after: &Service) -> Vec<Note> {
    let is_in = |service: &Service, id: &str| service.names.networks.iter().any(|own| own == id);
    let mut notes = Vec::new();
    for id in service.names.networks.iter().filter(|id| !is_in(after, id)) {
        let name = input.world.network_name(id);
        draft.wants.extend(name.is_none().then(|| FactQuery::Network(id.to_owned())));
        // Other services in the file may leave the network too, and then get their own notes.
        let stays = |other: &&Service| {
            let proposed = draft.proposed(input).find(|proposed| proposed.after.id == other.id);
            is_in(other, id) && proposed.is_none_or(|proposed| is_in(&proposed.after, id))
        };
        let mut others: Vec<String> =
            input.world.services.values().filter(stays).map(|other| other.name.clone()).collect();
        others.sort();
        notes.push(Note::LeavesNetwork(name.flatten().unwrap_or(id).to_owned(), others));
    }
    notes
}

fn initial_password(service: &Service, rewrite: &Rewrite) -> Option<Note> {
    Database::server(service)?.data_mounts().next()?;
    let edits = || rewrite.changes.iter().filter(|change| change.how == PartEdit::Changed);
    if edits().any(|change| change.key.path == MOUNTS) {
        return None;
    }
    let has_new_secret = edits().any(|change| change.key.path.ends_with("/Secrets"));
    let is_edited = |name: &&str| match name.strip_suffix("_FILE") {
        Some(variable) => {
            INITIAL_PASSWORDS.contains(&variable) && (has_new_secret || edits().any(|change| change.key.name == *name))
        }
        None => INITIAL_PASSWORDS.contains(name) && edits().any(|change| change.key.name == *name),
    };
    service.names.environment.iter().find(is_edited).map(|name| Note::InitialPassword(name.to_owned()))
}
