//! Decides whether a service is a database, and whether two of its tasks would share a data directory. Two database
//! servers on one directory destroy the data.
//!
//! All other code relies on this module for both questions. Start at `Database::of`.

use super::container_paths::{Mount, TaskPair, is_beside_data};
use super::{Clustering, ROLE, Service, is_postgres, member_of};
use crate::reference::ImageRef;
use crate::reference::product::Product;
use crate::text::{Problem, clean};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Database<'a> {
    service: &'a Service,
    /// The product that the image name suggests or, failing that, the product that a mount target suggests.
    product: Option<&'static Product>,
    /// True if the image, an environment variable or a label identifies the database. False if the only evidence is a
    /// mount target.
    is_server: bool,
}

/// The role of a database member, from the label `pinnace.role`. Members are updated in the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MemberRole {
    Replica,
    /// No label, or an unknown value.
    Unknown,
    Primary,
}

impl MemberRole {
    pub(crate) fn of(service: &Service) -> Self {
        Self::named(service.safety_label(ROLE))
    }

    /// Returns a problem if the service's `pinnace.role` label has an unknown value.
    pub(crate) fn mistake(service: &Service) -> Option<Problem> {
        let role = service.safety_label(ROLE).filter(|role| Self::named(Some(role)) == Self::Unknown)?;
        Some(Problem::new(format!("`{ROLE}` is ignored: `{role}` is not a known role"), "write `primary` or `replica`"))
    }

    fn named(role: Option<&str>) -> Self {
        match role.map(|role| role.trim().to_lowercase()).as_deref() {
            Some("replica" | "standby" | "secondary" | "slave" | "follower") => Self::Replica,
            Some("primary" | "leader" | "master") => Self::Primary,
            _ => Self::Unknown,
        }
    }
}

impl<'a> Database<'a> {
    /// Recognizes a database by pgEdge's labels, the label `pinnace.role`, the image name, the environment variable
    /// `PGDATA`, or the target of a writable mount. Returns `None` for any other service.
    pub(crate) fn of(service: &'a Service) -> Option<Self> {
        let of_image = ImageRef::parse(service.image()).ok().and_then(|image| Product::of_image(&image));
        let of_image = of_image.filter(|product| product.is_database);
        let is_server = of_image.is_some()
            || has_data_variable(service)
            || is_postgres(service)
            || MemberRole::of(service) != MemberRole::Unknown;
        let product = of_image.or_else(|| service.storage().find_map(product_in));
        (is_server || product.is_some()).then_some(Self { service, product, is_server })
    }

    pub(crate) fn is(&self, name: &str) -> bool {
        self.product().is_some_and(|product| product.name == name)
    }

    /// Returns the database product, if known. A spec that starts `etcd` counts as etcd, whatever the image name
    /// suggests.
    pub(crate) fn product(&self) -> Option<&'static Product> {
        match self.service.names.command.program.as_str() {
            "etcd" => Product::named("etcd"),
            _ => self.product.or_else(|| has_data_variable(self.service).then(Product::postgresql)),
        }
    }

    /// True if pgEdge's labels identify the service as a PostgreSQL instance. Any other database is only a guess.
    pub(crate) fn is_certain(&self) -> bool {
        is_postgres(self.service)
    }

    /// Describes the data that two tasks of the database would both write to, as a clause such as "it keeps a database
    /// in …". Returns `None` if each task has its own data.
    fn shared_data(&self, tasks: TaskPair) -> Option<String> {
        if self.is_certain() {
            return Some(format!("it is a PostgreSQL instance of db node {}", clean(&member_of(self.service))));
        }
        let found = self.data_mounts().find(|mount| mount.is_shared_by(tasks))?;
        Some(format!("it keeps a database in {} (`{}`)", clean(&found.target), clean(&found.source)))
    }

    /// Returns the writable mounts that may hold the database's data.
    pub(crate) fn data_mounts(self) -> impl Iterator<Item = &'a Mount> {
        let mounts = self.service.storage();
        // If one mount is a known data directory, the other mounts hold backups, archives or certificates.
        let has_known = self.service.storage().any(|mount| product_in(mount).is_some());
        let settings = &self.service.names.directory_settings;
        let is_beside = move |mount: &Mount| {
            let mut directories = settings.iter().filter_map(|setting| setting.directory.as_ref());
            is_beside_data(&mount.target) && !directories.any(|directory| directory.is_in(&mount.target))
        };
        mounts.filter(move |mount| product_in(mount).is_some() || (!has_known && self.is_server && !is_beside(mount)))
    }

    /// True if the service's tasks run a database server that holds data. False for Redis Sentinel, and for a database
    /// image whose command starts another program, such as a client.
    pub(crate) fn serves_data(&self) -> bool {
        let is_client = self.service.names.command.starts_other_program && !self.is_labelled();
        self.is_server && !is_client && !self.is_sentinel()
    }

    /// True if nothing but the target of a mount suggests that the service is a database.
    pub(crate) fn is_known_by_mount_only(&self) -> bool {
        !self.is_server
    }

    /// True if the service uses a database image only for its client tools, such as a backup job. A script with a data
    /// mount does not count, because it may start the server.
    pub(crate) fn is_client(self) -> bool {
        let command = &self.service.names.command;
        let has_data = if command.dumps {
            self.service.storage().any(|mount| product_in(mount).is_some())
        } else {
            self.data_mounts().next().is_some()
        };
        command.starts_other_program && !command.starts_patroni && !has_data && !self.is_labelled()
    }

    /// Recognizes a database server. Unlike [`Self::of`], returns `None` for a service that only runs a database's
    /// client tools.
    pub(crate) fn server(service: &'a Service) -> Option<Self> {
        Self::of(service).filter(|database| !database.is_client())
    }

    pub(crate) fn is_sentinel(&self) -> bool {
        self.service.names.command.clustering == Some(Clustering::Sentinel)
    }

    pub(crate) fn is_labelled(&self) -> bool {
        self.is_certain() || MemberRole::of(self.service) != MemberRole::Unknown
    }

    /// True if both databases appear to be the same product. Two such databases do not necessarily form a cluster.
    pub(crate) fn is_same_product(&self, other: &Self) -> bool {
        match (self.product, other.product) {
            (Some(one), Some(other)) => one.name == other.name,
            // Without a known product, rely on the labels that mark both services as databases.
            _ => self.is_labelled() && other.is_labelled(),
        }
    }
}

fn has_data_variable(service: &Service) -> bool {
    service.names.environment.iter().any(|name| name == "PGDATA")
}

fn product_in(mount: &Mount) -> Option<&'static Product> {
    Product::all_of_data_directory(&mount.target).next().filter(|product| product.is_database)
}

/// Describes the database that two tasks of a service would both write to. Returns `None` if the service is not a
/// database server, or if each task has its own data.
pub fn shared_database(service: &Service, tasks: TaskPair) -> Option<String> {
    Database::server(service)?.shared_data(tasks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn with_mounts(image: &str, mounts: &[(&str, &str)]) -> Service {
        let mounts = mounts.iter().map(|(source, target)| sample::mount(source, target));
        Service { mounts: mounts.collect(), ..sample::service("web", image) }
    }

    #[test]
    fn what_is_known_to_hold_a_database() {
        for (image, target, holds) in [
            ("postgres:16", "/var/lib/postgresql/data", true),
            ("ghcr.io/acme/app:1", "/var/lib/postgresql/data", true),
            ("ghcr.io/acme/app:1", "/var/lib/mysqlish", false),
            ("ghcr.io/acme/app:1", "/srv/uploads", false),
            ("ghcr.io/acme/app:1", "/data", false),
            ("r.io/ha/patroni-postgres:16", "/pgdata", true),
            ("redis:7", "/data", true),
            ("redis:7", "/etc/localtime", false),
            ("prom/postgres-exporter:1", "/cache", false),
            ("mongo-express:1", "/data", false),
        ] {
            let shared = |mounts| shared_database(&with_mounts(image, mounts), TaskPair::Replicas);
            assert_eq!(shared(&[]), None, "{image}: without a mount each task has its own data");
            assert_eq!(shared(&[("vol", target)]).is_some(), holds, "{image} {target}");
        }
        let mut member = sample::service("pg-n1", "r.io/custom:1");
        for (key, value) in [("database.id", "s"), ("component", "postgres"), ("node.name", "n1")] {
            member.labels.insert(format!("pgedge.{key}"), value.into());
        }
        assert!(shared_database(&member, TaskPair::Replicas).is_some_and(|text| text.contains("db node n1")));
    }

    #[test]
    fn a_backup_loop_is_no_server() {
        for (starts_other_program, dumps, target, is_server) in [
            (false, false, "/backups", true),
            (true, false, "/backups", false),
            (true, true, "/out", false),
            (true, false, "/pgdata", true),
            (true, true, "/var/lib/postgresql/data", true),
        ] {
            let mut service = with_mounts("postgres:16", &[("vol", target)]);
            (service.names.command.starts_other_program, service.names.command.dumps) = (starts_other_program, dumps);
            assert_eq!(Database::server(&service).is_some(), is_server, "{target}");
        }
    }

    #[test]
    fn a_template_in_the_source_decides_which_tasks_share_it() {
        for (source, replicas, successor) in [
            ("data", true, true),
            ("{{.Service.Name}}-{{.Node.Hostname}}", true, true),
            ("{{.Service.Name}}-{{.Task.Slot}}", false, true),
            ("/srv/db-{{ .Task.Slot }}", false, true),
            ("db-{{.Task.ID}}", false, false),
            ("db.Task.Slot", true, true),
        ] {
            let service = with_mounts("mariadb:11", &[(source, "/var/lib/mysql"), ("backups", "/backups")]);
            let shared =
                [TaskPair::Replicas, TaskPair::OldAndNew].map(|tasks| shared_database(&service, tasks).is_some());
            assert_eq!(shared, [replicas, successor], "{source}");
        }
    }
}
