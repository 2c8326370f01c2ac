//! The one decision about a service's data: whether there is any, and where it is.
//!
//! Data is precious unless there is evidence that it is not. The table of products can only add caution, and only the
//! label `pinnace.data` removes it. Start at [`Data::place`].

#[cfg(test)]
mod tests;

use super::Exposure;
use super::data_directory::{self, DataLoss};
use crate::image::registry::ImageConfig;
use crate::reference::ImageRef;
use crate::reference::product::Product;
use crate::swarm::container_paths::is_scratch;
use crate::swarm::safety_labels::{READY_LABEL, STEP_DOWN_LABEL};
use crate::swarm::{Database, MemberRole, Mount, MountKind, Service, member_of};
use crate::world::World;

/// Environment variables with which images make a Redis or Valkey part of a cluster.
const REPLICATION_VARIABLES: [&str; 4] =
    ["REDIS_REPLICATION_MODE", "REDIS_NODES", "VALKEY_REPLICATION_MODE", "VALKEY_NODES"];

/// Where a service's data is. If parts of the data are in different places, this is the place that is least safe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DataPlace {
    Nowhere,
    /// A local volume or a bind mount has the data, so a task on another node starts without it.
    OnOneNode,
    Shared,
    /// The data is lost when the task ends.
    InTask(DataLoss),
    /// Files are lost when the task ends, but nothing shows that anyone means to keep them.
    PerhapsInTask(DataLoss),
}

/// What pinnace knows about the program in a service.
enum Program {
    /// The service has nothing to lose with a task. Examples are a job, a database client, and a pgEdge instance, which
    /// always gets its mount from the control plane.
    Harmless,
    /// A database server, or another program whose data directory is known. A database that only a label identifies has
    /// no product.
    Known(Option<&'static Product>),
    Unknown,
}

#[derive(Clone, Copy)]
pub(crate) struct Data<'a> {
    service: &'a Service,
}

impl<'a> Data<'a> {
    pub(crate) fn of(service: &'a Service) -> Self {
        Self { service }
    }

    /// Decides where the data is. Pass `None` for `image` if the image has not been looked up.
    pub(crate) fn place(self, world: &World, image: Option<&ImageConfig>) -> DataPlace {
        let service = self.service;
        let (loss, is_meant_to_last) = match self.program() {
            Program::Harmless => (None, false),
            Program::Known(product) => {
                let may_be_stateless = product.is_some_and(|product| self.may_be_stateless(world, product));
                (data_directory::of_known_program(service, product, image), !may_be_stateless)
            }
            Program::Unknown => {
                let loss = image.and_then(|image| data_directory::of_unknown_program(service, image));
                // A mount above the volume shows that someone tried to keep those files.
                let is_hidden = matches!(loss, Some(DataLoss::Hidden { .. }));
                (loss, is_hidden || service.names.command.persists)
            }
        };
        match loss {
            Some(loss) if is_meant_to_last => DataPlace::InTask(loss),
            Some(loss) => DataPlace::PerhapsInTask(loss),
            None if self.is_local() => DataPlace::OnOneNode,
            None if self.is_mounted() => DataPlace::Shared,
            None => DataPlace::Nowhere,
        }
    }

    /// True if [`Self::place`] may depend on the image's configuration, so that the image is worth looking up.
    pub(crate) fn depends_on_image(self) -> bool {
        match self.program() {
            Program::Harmless => false,
            Program::Known(_) => self.is_mounted(),
            Program::Unknown => true,
        }
    }

    /// Iterates over the mounts that hold data.
    pub(crate) fn mounts(self) -> impl Iterator<Item = &'a Mount> {
        self.service.storage().filter(move |mount| self.is_in(mount))
    }

    /// True if a persistent `mount`, in this or another revision of the service, holds data.
    pub(crate) fn is_in(self, mount: &Mount) -> bool {
        let is_scratch = is_scratch(&mount.target) || mount.source.strip_suffix(".sock").is_some();
        (!is_scratch || self.has_directory_in(&mount.target)) && !self.service.is_disposable()
    }

    /// True if the service has data that outlasts its tasks, whether on one node or shared.
    pub(crate) fn is_mounted(self) -> bool {
        self.mounts().next().is_some()
    }

    /// Iterates over the mounts whose data stays behind when a task moves to another node.
    pub(crate) fn local_mounts(self) -> impl Iterator<Item = &'a Mount> {
        self.mounts().filter(move |mount| mount.kind == MountKind::Local && !self.service.has_shared_data())
    }

    pub(crate) fn is_local(self) -> bool {
        self.local_mounts().next().is_some()
    }

    /// Lists the volumes and host paths of [`Self::local_mounts`].
    pub(crate) fn local_sources(self) -> Vec<String> {
        self.local_mounts().map(|mount| mount.source.clone()).collect()
    }

    /// Returns the name of a setting, such as `PGDATA`, that makes the program look for its data elsewhere once the
    /// service has the spec `after`.
    pub(crate) fn moving_setting(self, after: &Service) -> Option<&'static str> {
        let service = self.service;
        if !self.is_mounted() || !matches!(self.program(), Program::Known(_)) && Database::server(service).is_none() {
            return None;
        }
        if data_directory::stores_by_host_name(service) && service.names.data_host_name != after.names.data_host_name {
            return Some("the host name");
        }
        let (old, new) = (&service.names.directory_settings, &after.names.directory_settings);
        let mut added = new.iter().filter(|setting| !old.contains(setting));
        // Adding a first setting that points to an existing mount only makes the current directory explicit.
        let added = added.find(|setting| {
            let levels = |mount: &Mount| setting.directory.as_ref()?.levels_below(&mount.target);
            !(old.is_empty() && self.mounts().any(|mount| levels(mount) == Some(0)))
        });
        Some(added.or_else(|| old.iter().find(|setting| !new.contains(setting)))?.name)
    }

    fn product(self) -> Option<&'static Product> {
        Product::of_image(&ImageRef::parse(self.service.image()).ok()?)
    }

    /// True if a setting or the table of products puts the program's data into `folder`.
    fn has_directory_in(self, folder: &str) -> bool {
        let mut set = self.service.names.directory_settings.iter().filter_map(|setting| setting.directory.as_ref());
        set.any(|directory| directory.is_in(folder)) || self.product().is_some_and(|known| known.writes_below(folder))
    }

    fn program(self) -> Program {
        let service = self.service;
        if service.mode.is_job() || service.is_disposable() {
            return Program::Harmless;
        }
        match Database::of(service).filter(|database| !database.is_known_by_mount_only()) {
            Some(database) if database.serves_data() && !database.is_certain() => Program::Known(database.product()),
            Some(_) => Program::Harmless,
            None => match self.product().filter(|product| product.has_known_directory()) {
                Some(product) => Program::Known(Some(product)),
                None => Program::Unknown,
            },
        }
    }

    /// True if nothing shows that the service needs the data of a product that often runs without any.
    fn may_be_stateless(self, world: &World, product: &Product) -> bool {
        let wants_data = || {
            self.service.names.command.persists
                || data_directory::has_main_mount(self.service)
                || self.replicates(world)
        };
        product.may_be_stateless && !(product.is_database && wants_data())
    }

    /// True if the service may replicate with another service. A stack may have several independent caches. Two caches
    /// are assumed to replicate if either uses a Docker config, or if their names differ only by a number.
    fn replicates(self, world: &World) -> bool {
        let is_clustered = |service: &Service| {
            service.names.command.clustering.is_some()
                || service.names.environment.iter().any(|name| REPLICATION_VARIABLES.contains(&name))
                || MemberRole::of(service) != MemberRole::Unknown
                || [READY_LABEL, STEP_DOWN_LABEL].iter().any(|label| service.safety_label(label).is_some())
        };
        let stem = |service: &Service| member_of(service).trim_end_matches(|c: char| !c.is_alphabetic()).to_owned();
        let has_config = |service: &Service| !service.names.configs.is_empty();
        let is_tied = |peer: &Service| {
            is_clustered(peer) || has_config(peer) || has_config(self.service) || stem(peer) == stem(self.service)
        };
        is_clustered(self.service) || Exposure::of(world, self.service).peers().any(is_tied)
    }
}
