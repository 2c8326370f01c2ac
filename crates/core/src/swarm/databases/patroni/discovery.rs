//! The services that may be members of a Patroni cluster, by their specs. Answers and logs decide about the uncertain ones.

use serde::{Deserialize, Serialize};

use crate::swarm::safety_labels::PATRONI_LABEL;
use crate::swarm::{DATABASE, Database, STACK, Service, ServiceId, ServiceMode, is_postgres, member_of};
use crate::text::clean;

/// What else Patroni's own image runs in a stack.
const OTHER_PROGRAMS: [&str; 4] = ["etcd", "haproxy", "pgbouncer", "confd"];
/// Variables that only a member needs.
const MEMBER_VARIABLES: [&str; 2] = ["PATRONI_NAME", "PATRONI_POSTGRESQL_DATA_DIR"];
/// The port of the REST API in an instance of pgEdge.
const PGEDGE_PORT: u16 = 8888;

/// A service with one task that may be a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MemberService {
    pub id: ServiceId,
    pub name: String,
    /// Its name within the stack or the database.
    pub member: String,
    /// Set for an instance of pgEdge: each db node is a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub db_node: Option<String>,
    /// Set if it counts as a member even while it shows no sign of Patroni.
    #[serde(rename = "certain")]
    pub is_certain: bool,
    /// The port at which its node offers the REST API.
    pub published: Option<u16>,
    #[serde(flatten)]
    pub access: Access,
}

/// How the REST API of a member is used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Access {
    /// The port in the container.
    pub port: u16,
    pub tls: bool,
    pub user: Option<String>,
    /// The name of the secret that holds the password.
    pub secret: Option<String>,
}

impl Default for Access {
    fn default() -> Self {
        Self { port: 8008, tls: false, user: None, secret: None }
    }
}

impl Access {
    /// Reads the value of [`PATRONI_LABEL`]; `None` for `off`.
    pub(crate) fn read(label: &str) -> Result<Option<Self>, String> {
        let mut access = Self::default();
        for word in label.split(',').map(str::trim).filter(|word| !word.is_empty()) {
            let (key, value) = word.split_once('=').map_or((word, ""), |(key, value)| (key.trim(), value.trim()));
            match (key.to_lowercase().as_str(), value) {
                ("off" | "false" | "no", "") => return Ok(None),
                ("on" | "true" | "yes", "") => {}
                ("tls", "" | "true" | "false") => access.tls = value != "false",
                ("user", name) if !name.is_empty() => access.user = Some(name.to_owned()),
                ("secret", name) if !name.is_empty() => access.secret = Some(name.to_owned()),
                ("port", _) => {
                    let port = value.parse().ok().filter(|port| *port > 0);
                    access.port = port.ok_or_else(|| format!("`{}` is not a port", clean(value)))?;
                }
                _ => return Err(format!("`{}` is not understood", clean(word))),
            }
        }
        Ok(Some(access))
    }
}

/// Why a service that runs Patroni cannot be treated as it says.
pub(crate) enum Doubt {
    /// Its label has this mistake.
    Label(String),
    /// It has several tasks, which the engine replaces in its own order.
    SeveralTasks,
    /// It belongs to a Citus cluster, whose groups have one scope and a primary each.
    Citus,
}

/// Returns whether a service deserves a closer look; this is asked of thousands.
pub(crate) fn may_be_member(service: &Service) -> bool {
    let names = ["patroni", "spilo", "postgres"];
    if service.label(DATABASE).is_some() {
        return is_postgres(service);
    }
    service.safety_label(PATRONI_LABEL).is_some()
        || service.names.command.starts_patroni
        || !service.storage.is_empty()
        || names.iter().any(|name| service.image().contains(name))
}

/// Returns whether a service certainly runs Patroni; `None` if it does not.
fn certainty(service: &Service) -> Option<bool> {
    let (command, variables) = (&service.names.command, &service.names.environment);
    if !may_be_member(service) || service.mode.is_job() {
        return None;
    }
    if let Some(label) = service.safety_label(PATRONI_LABEL) {
        return (Access::read(label) != Ok(None)).then_some(true);
    }
    if is_postgres(service) {
        return command.health_port.map(|_| true).or(command.starts_patroni.then_some(false));
    }
    let is_named = variables.iter().any(|name| MEMBER_VARIABLES.contains(&name));
    let is_postgresql = || Database::of(service).is_some_and(|database| database.is("PostgreSQL"));
    if OTHER_PROGRAMS.contains(&command.program.as_str()) || !(is_named || command.starts_patroni || is_postgresql()) {
        return None;
    }
    let repository = service.image().split('@').next().and_then(|image| image.rsplit('/').next()).unwrap_or_default();
    let has_sign = ["patroni", "spilo"].iter().any(|name| repository.contains(name))
        || variables.iter().any(|name| name.starts_with("PATRONI_") || name.starts_with("SPILO_"))
        || published(service, Access::default().port).is_some();
    // With a command of its own, such an image may make a backup.
    let asks_patroni = command.health_port == Some(Access::default().port);
    Some(command.starts_patroni || asks_patroni || (has_sign && !service.own_command))
}

/// Returns the access of a member without a label.
fn usual_access(service: &Service) -> Access {
    if !is_postgres(service) {
        return Access::default();
    }
    Access { port: service.names.command.health_port.unwrap_or(PGEDGE_PORT), ..Access::default() }
}

/// Returns what tells a member from the others. The instances of a db node share its name.
fn title(service: &Service) -> String {
    let (Some(database), true) = (service.label(DATABASE), is_postgres(service)) else { return member_of(service) };
    let prefixes = [format!("postgres-{database}-"), format!("{}_", service.label(STACK).unwrap_or_default())];
    prefixes.iter().find_map(|prefix| service.name.strip_prefix(prefix)).unwrap_or(&service.name).to_owned()
}

fn published(service: &Service, port: u16) -> Option<u16> {
    service.names.ports.iter().filter(|entry| entry.leads_to_tcp(port)).find_map(|entry| entry.published)
}

/// Returns the services of one group that may be members; none if that is a single PostgreSQL without a sign of Patroni.
pub(crate) fn members<'a>(services: impl Iterator<Item = &'a Service>) -> Vec<MemberService> {
    members_at_any_scale(services.filter(|service| service.mode != ServiceMode::Replicated(0)))
}

fn is_citus(service: &Service) -> bool {
    service.names.environment.iter().any(|name| name.starts_with("PATRONI_CITUS_"))
}

/// Returns the same with those that are stopped.
pub(crate) fn members_at_any_scale<'a>(services: impl Iterator<Item = &'a Service>) -> Vec<MemberService> {
    let single =
        services.filter(|service| matches!(service.mode, ServiceMode::Replicated(0 | 1)) && !is_citus(service));
    let found: Vec<(&Service, bool)> = single.filter_map(|service| Some((service, certainty(service)?))).collect();
    if matches!(found[..], [(_, false)]) {
        return Vec::new();
    }
    let own = |service: &Service| Access::read(service.safety_label(PATRONI_LABEL)?).ok()?;
    // One label serves all members that have none.
    let shared = found.iter().find_map(|(service, _)| own(service));
    let member = |(service, is_certain): &(&Service, bool)| {
        let access = own(service).or_else(|| shared.clone()).unwrap_or_else(|| usual_access(service));
        MemberService {
            id: service.id.clone(),
            name: service.name.clone(),
            member: title(service),
            db_node: is_postgres(service).then(|| member_of(service)),
            is_certain: *is_certain,
            published: published(service, access.port),
            access,
        }
    };
    found.iter().map(member).collect()
}

pub(crate) fn doubts(service: &Service) -> Option<Doubt> {
    certainty(service).filter(|is_certain| *is_certain)?;
    match service.safety_label(PATRONI_LABEL).map(Access::read) {
        Some(Err(mistake)) => Some(Doubt::Label(mistake)),
        _ if is_citus(service) => Some(Doubt::Citus),
        _ => (!matches!(service.mode, ServiceMode::Replicated(0 | 1))).then_some(Doubt::SeveralTasks),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_names_the_access_or_its_mistake() {
        let named = Access { port: 8443, tls: true, user: Some("ops".into()), secret: Some("Rest_pw".into()) };
        assert_eq!(Access::read(" port=8443, TLS ,user=ops,secret=Rest_pw,"), Ok(Some(named)));
        assert_eq!((Access::read("Off"), Access::read("")), (Ok(None), Ok(Some(Access::default()))));
        assert_eq!(Access::read("port=80080"), Err("`80080` is not a port".into()));
        assert_eq!(Access::read("tls,password=x"), Err("`password=x` is not understood".into()));
    }
}
