//! The versions of the stored formats: of plans, and of the journal that holds them.

/// The newest version of the journal's protocol that this program knows. Objects of a higher version are displayed, but
/// never resumed, closed or pruned.
pub const VERSION: u32 = BACKUP_VERSION;

/// The oldest version. It is written for everything that needs nothing newer, so that older programs can finish it.
pub(crate) const FIRST_VERSION: u32 = 1;

/// The version with tagged steps, restored revisions and temporary policies.
pub(crate) const TAGGED_VERSION: u32 = 3;

/// The version that lists the gates of each step, and holds the policy of the execution.
pub(crate) const GATED_VERSION: u32 = 4;

/// The version with deploys, hotfixes, the labels of nodes, and updates that go together.
pub(crate) const DEPLOY_VERSION: u32 = 5;
/// The version in which jobs are not rolled back, and a deploy states what it expects of each service.
pub(crate) const JOBS_VERSION: u32 = 6;

/// The version in which a rebuilt local image, and the way back from it, go by ids.
pub(crate) const REBUILT_VERSION: u32 = 7;

/// The version in which a deploy asks a site, a probe names a host, and a removal may come early.
pub(crate) const VERIFIED_VERSION: u32 = 8;
/// The version in which a step finishes an update that Docker has paused.
pub(crate) const FINISH_VERSION: u32 = 9;

/// The version in which a step of a pgEdge database waits for its replication, cancels a task, or is watched while one runs.
pub(crate) const REPLICATION_VERSION: u32 = 10;

/// The version in which a backup command runs before an update.
pub(crate) const BACKUP_VERSION: u32 = 11;
