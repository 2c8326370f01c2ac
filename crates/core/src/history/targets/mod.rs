//! What a service can go back to: the default target, the candidates, and which writes were one deploy.

pub(super) mod before_last_deploy;
pub(super) mod candidates;
pub(super) mod default;
pub(super) mod last_worked;
pub(super) mod part_names;
pub(super) mod revision_list;
pub(super) mod rewrites;
pub(super) mod rollback_target;
pub(super) mod stack_deploy;
pub(super) mod standing;
