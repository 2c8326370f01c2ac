//! One-line summaries and titles for deploys and hotfixes.

use crate::plan::{DeploySource, PartChange, Plan, Stage, Step};
use crate::reference::image_at;
use crate::text::{clean, join_names};

impl super::Step {
    /// True if the step creates a network, a secret or a config, and so is not counted among the services.
    pub fn creates_resource(&self) -> bool {
        matches!(self.object(), Some(super::ObjectStep::Create { .. }))
    }
}

impl Plan {
    pub fn removal(&self) -> Option<&super::Removal> {
        self.deploy.as_ref()?.removal.as_ref()
    }

    pub fn is_hotfix(&self) -> bool {
        self.deploy.as_ref().is_some_and(|source| source.files.is_empty())
    }

    /// Returns the version of a config or secret that a rotation moves the services to.
    pub(crate) fn rotates(&self) -> Option<&str> {
        self.deploy.as_ref()?.rotates.as_deref()
    }

    pub fn restored_release(&self) -> Option<u64> {
        self.deploy.as_ref()?.release
    }

    /// True if the plan deploys a stack file or restores a release, rather than applying a hotfix.
    pub fn deploys_file(&self) -> bool {
        self.deploy.is_some() && !self.is_hotfix()
    }

    /// Returns what is stored about the plan's stack files. `None` for a hotfix, a restore and any other change.
    pub(crate) fn stack_files(&self) -> Option<&DeploySource> {
        self.deploy.as_ref().filter(|source| !source.files.is_empty() && source.release.is_none())
    }

    /// True if the plan deploys a stack file to a stack that already exists.
    pub(crate) fn replaces_version(&self) -> bool {
        self.deploys_file() && !self.goes_back() && self.deploy.as_ref().is_some_and(|source| !source.is_first)
    }

    /// True if the step adds a service that is stopped when the deploy is rolled back. A job is left alone, and so are
    /// the services of a stack's first deploy, so that the operator can find out what is wrong with them.
    pub fn stops_in_rollback(&self, step: &Step) -> bool {
        self.replaces_version() && step.creates_service() && !step.is_job()
    }

    /// True if the swarm differs from what is being deployed, such as a stack file. Registry credentials do not count,
    /// because Docker does not return them.
    pub fn has_difference(&self) -> bool {
        self.steps.iter().any(|step| step.changes_service() || step.stage() == Stage::Resources)
    }

    /// Returns a line such as `deploy stack.yml: api, worker` or `set memory of api`; `None` unless the plan is a
    /// deploy or a hotfix.
    pub(crate) fn deploy_summary(&self) -> Option<String> {
        let files = join_names(&self.deploy.as_ref()?.files, 2);
        let mut steps: Vec<&Step> = self.steps.iter().filter(|step| step.changes_service()).collect();
        if steps.is_empty() {
            steps.extend(&self.steps);
        }
        let names = join_names(&steps.iter().map(|step| &step.member).collect::<Vec<_>>(), 4);
        Some(clean(&match steps.first()?.rewrite() {
            _ if self.removal().is_some() => format!("remove {names}"),
            _ if let Some(new) = &self.deploy.as_ref()?.rotates => format!("rotate to {new}: {names}"),
            Some(rewrite) if self.is_hotfix() => {
                let image = steps[0].image().filter(|image| !image.keeps_image());
                let update = image.map(|image| format!("update {}", image_at(&image.to.image)));
                match (update, PartChange::join(rewrite.beside_image())) {
                    (Some(update), settings) if settings.is_empty() => format!("{update} on {names}"),
                    (Some(update), settings) => format!("{update} and set {settings} of {names}"),
                    (None, _) => format!("set {} of {names}", PartChange::join(&rewrite.changes)),
                }
            }
            None if self.is_hotfix() => format!("set the login of {names}"),
            _ if self.restored_release().is_some() => format!("restore {files}: {names}"),
            _ => format!("deploy {files}: {names}"),
        }))
    }

    /// Returns a title such as `Deploy stack.yml to shop: 2 changed, 1 new, 5 unchanged`; `None` unless the plan is a
    /// deploy or a hotfix.
    pub(crate) fn deploy_title(&self) -> Option<String> {
        let source = self.deploy.as_ref()?;
        if self.removal().is_some() {
            let names: Vec<_> = self.steps.iter().map(|step| &step.name).collect();
            return Some(clean(&format!("Remove {}", join_names(&names, 3))));
        }
        if let Some(new) = &source.rotates {
            return Some(clean(&format!("Rotate to {new} in {}", self.group.name)));
        }
        if self.is_hotfix() {
            return Some(format!("Change {}", clean(&self.steps.first()?.name)));
        }
        let count = |is_meant: fn(&Step) -> bool| self.steps.iter().filter(|step| is_meant(step)).count();
        let counts = [
            (count(|step| step.object().is_none()), "changed"),
            (count(Step::creates_service), "new"),
            (count(Step::removes_service), "removed"),
            (source.unchanged.len(), "unchanged"),
            (source.skipped.len(), "left out"),
        ];
        let counts: Vec<String> =
            counts.iter().filter(|(count, _)| *count > 0).map(|(count, word)| format!("{count} {word}")).collect();
        let title = match source.release {
            Some(number) => format!("Roll back {} to release {number}: {}", self.group.name, counts.join(", ")),
            None => format!("Deploy {} to {}: {}", join_names(&source.files, 2), self.group.name, counts.join(", ")),
        };
        Some(clean(title.trim_end_matches([':', ' '])))
    }
}
