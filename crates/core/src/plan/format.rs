//! The versions of the format in which plans and the journal are stored.

/// The newest journal format that this version of pinnace knows. Journal entries in a newer format are displayed, but
/// never resumed, closed or pruned.
pub const VERSION: u32 = STAY_VERSION;

/// The oldest format. Plans that need no newer feature use this format, so that older pinnace versions can finish the
/// change.
pub(crate) const FIRST_VERSION: u32 = 1;

/// The format that added the `kind` tag of steps, restored revisions and temporary update policies.
pub(crate) const TAGGED_VERSION: u32 = 3;

/// The format that added each step's list of gates, and the operator's failure policy.
pub(crate) const GATED_VERSION: u32 = 4;

/// The format that added deploys, hotfixes, node labels and parallel updates.
pub(crate) const DEPLOY_VERSION: u32 = 5;
/// The first format in which jobs are not rolled back, and in which a deploy stores an `Expectation` for each service.
pub(crate) const JOBS_VERSION: u32 = 6;

/// The first format that identifies a rebuilt local image, and its rollback target, by image id.
pub(crate) const REBUILT_VERSION: u32 = 7;

/// The format that added site checks after a deploy, probes that name a host, and early removals of services.
pub(crate) const VERIFIED_VERSION: u32 = 8;
/// The format that added the step which finishes an update that Docker has paused.
pub(crate) const FINISH_VERSION: u32 = 9;

/// The first format in which a step of a pgEdge database can wait for replication, cancel a control plane task, or be
/// watched while such a task runs.
pub(crate) const REPLICATION_VERSION: u32 = 10;

/// The format that added the backup command before an update.
pub(crate) const BACKUP_VERSION: u32 = 11;

/// The format that added the temporary constraint which keeps a single replica with its data.
pub(crate) const STAY_VERSION: u32 = 12;
