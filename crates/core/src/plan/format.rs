//! The versions of the format in which plans and the journal are stored.

/// The newest version of the journal's protocol that this program knows. Objects of a higher version are displayed, but
/// never resumed, closed or pruned.
pub const VERSION: u32 = BACKUP_VERSION;

/// The oldest format. Plans that need no newer feature are written in it, so that older pinnace versions can finish
/// them.
pub(crate) const FIRST_VERSION: u32 = 1;

/// The format that added the `kind` tag of steps, restored revisions and temporary update policies.
pub(crate) const TAGGED_VERSION: u32 = 3;

/// The format that added each step's list of gates, and the operator's failure policy.
pub(crate) const GATED_VERSION: u32 = 4;

/// The format that added deploys, hotfixes, node labels and parallel updates.
pub(crate) const DEPLOY_VERSION: u32 = 5;
/// The format from which jobs are not rolled back, and a deploy states what it expects of each service.
pub(crate) const JOBS_VERSION: u32 = 6;

/// The format from which a rebuilt local image, and its rollback target, are identified by image id.
pub(crate) const REBUILT_VERSION: u32 = 7;

/// The format that added site checks after a deploy, probes that name a host, and early removals of services.
pub(crate) const VERIFIED_VERSION: u32 = 8;
/// The format that added the step which finishes an update that Docker has paused.
pub(crate) const FINISH_VERSION: u32 = 9;

/// The format from which a step of a pgEdge database can wait for replication, cancel a control plane task, or be
/// watched while such a task runs.
pub(crate) const REPLICATION_VERSION: u32 = 10;

/// The format that added the backup command before an update.
pub(crate) const BACKUP_VERSION: u32 = 11;
