//! Finds the services that may be members of a Patroni cluster, from their specs. API responses and logs settle the
//! uncertain cases later.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::swarm::safety_labels::PATRONI_LABEL;
use crate::swarm::{DATABASE, Database, STACK, Service, ServiceId, ServiceMode, is_postgres, member_of};
use crate::text::clean;

/// Other programs that a stack may run from Patroni's own image.
const OTHER_PROGRAMS: [&str; 4] = ["etcd", "haproxy", "pgbouncer", "confd"];
/// Environment variables that only a Patroni member needs.
const MEMBER_VARIABLES: [&str; 2] = ["PATRONI_NAME", "PATRONI_POSTGRESQL_DATA_DIR"];
/// The port of Patroni's REST API in a pgEdge instance.
const PGEDGE_PORT: u16 = 8888;

/// A service with one task that may be a member of a Patroni cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct MemberService {
    pub id: ServiceId,
    pub name: String,
    /// The service's short name within its stack or database.
    pub member: String,
    /// The db node of a pgEdge instance; `None` for other services. Each db node is a separate Patroni cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub db_node: Option<String>,
    /// True if the spec proves that the service is a member, even while Patroni neither responds nor logs.
    #[serde(rename = "certain")]
    pub is_certain: bool,
    /// The published port that leads to Patroni's REST API, if any.
    pub published: Option<u16>,
    #[serde(flatten)]
    pub access: PatroniAccess,
}

/// How to connect to a member's Patroni REST API.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub struct PatroniAccess {
    /// The port in the container.
    pub port: u16,
    pub tls: bool,
    pub user: Option<String>,
    /// The name of the secret that holds the password.
    pub secret: Option<String>,
}

impl Default for PatroniAccess {
    fn default() -> Self {
        Self { port: 8008, tls: false, user: None, secret: None }
    }
}

impl PatroniAccess {
    /// Parses the value of [`PATRONI_LABEL`]. Returns `None` for `off`.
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

/// Why pinnace cannot apply its Patroni rules as intended to a service that runs Patroni.
pub(crate) enum Doubt {
    /// The service's `pinnace.patroni` label has this mistake.
    Label(String),
    /// The service has several tasks, which Docker replaces in its own order.
    SeveralTasks,
    /// The service belongs to a Citus cluster, whose groups share one scope but each have a primary.
    Citus,
}

/// True if a service may run Patroni. This is only a cheap first test, because it runs on thousands of services.
pub(crate) fn may_be_member(service: &Service) -> bool {
    let names = ["patroni", "spilo", "postgres"];
    if service.label(DATABASE).is_some() {
        return is_postgres(service);
    }
    service.safety_label(PATRONI_LABEL).is_some()
        || service.names.command.starts_patroni
        || service.storage().next().is_some()
        || names.iter().any(|name| service.image().contains(name))
}

/// Returns `Some(true)` if a service certainly runs Patroni, `Some(false)` if it may, and `None` if it does not.
fn certainty(service: &Service) -> Option<bool> {
    let (command, variables) = (&service.names.command, &service.names.environment);
    if !may_be_member(service) || service.mode.is_job() {
        return None;
    }
    if let Some(label) = service.safety_label(PATRONI_LABEL) {
        return (PatroniAccess::read(label) != Ok(None)).then_some(true);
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
        || published(service, PatroniAccess::default().port).is_some();
    // With its own command, a Patroni image may only run a backup.
    let asks_patroni = command.health_port == Some(PatroniAccess::default().port);
    Some(command.starts_patroni || asks_patroni || (has_sign && !service.own_command))
}

/// Returns the default API access for a member without a `pinnace.patroni` label.
fn usual_access(service: &Service) -> PatroniAccess {
    if !is_postgres(service) {
        return PatroniAccess::default();
    }
    PatroniAccess { port: service.names.command.health_port.unwrap_or(PGEDGE_PORT), ..PatroniAccess::default() }
}

/// Returns a short name that is unique among the members. A pgEdge instance cannot be named after its db node, because
/// a db node can have several instances.
fn title(service: &Service) -> String {
    let (Some(database), true) = (service.label(DATABASE), is_postgres(service)) else { return member_of(service) };
    let prefixes = [format!("postgres-{database}-"), format!("{}_", service.label(STACK).unwrap_or_default())];
    prefixes.iter().find_map(|prefix| service.name.strip_prefix(prefix)).unwrap_or(&service.name).to_owned()
}

fn published(service: &Service, port: u16) -> Option<u16> {
    service.names.ports.iter().filter(|entry| entry.leads_to_tcp(port)).find_map(|entry| entry.published)
}

/// Returns the services of one group that may be Patroni members, except those scaled to 0. A single PostgreSQL service
/// without any sign of Patroni does not count.
pub(crate) fn members<'a>(services: impl Iterator<Item = &'a Service>) -> Vec<MemberService> {
    members_at_any_scale(services.filter(|service| service.mode != ServiceMode::Replicated(0)))
}

fn is_citus(service: &Service) -> bool {
    service.names.environment.iter().any(|name| name.starts_with("PATRONI_CITUS_"))
}

/// Returns the services of one group that may be Patroni members, including those scaled to 0.
pub(crate) fn members_at_any_scale<'a>(services: impl Iterator<Item = &'a Service>) -> Vec<MemberService> {
    let single =
        services.filter(|service| matches!(service.mode, ServiceMode::Replicated(0 | 1)) && !is_citus(service));
    let found: Vec<(&Service, bool)> = single.filter_map(|service| Some((service, certainty(service)?))).collect();
    if matches!(found[..], [(_, false)]) {
        return Vec::new();
    }
    let own = |service: &Service| PatroniAccess::read(service.safety_label(PATRONI_LABEL)?).ok()?;
    // The label of one member applies to all members without a label.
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
    match service.safety_label(PATRONI_LABEL).map(PatroniAccess::read) {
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
        let named = PatroniAccess { port: 8443, tls: true, user: Some("ops".into()), secret: Some("Rest_pw".into()) };
        assert_eq!(PatroniAccess::read(" port=8443, TLS ,user=ops,secret=Rest_pw,"), Ok(Some(named)));
        assert_eq!(
            (PatroniAccess::read("Off"), PatroniAccess::read("")),
            (Ok(None), Ok(Some(PatroniAccess::default())))
        );
        assert_eq!(PatroniAccess::read("port=80080"), Err("`80080` is not a port".into()));
        assert_eq!(PatroniAccess::read("tls,password=x"), Err("`password=x` is not understood".into()));
    }
}
