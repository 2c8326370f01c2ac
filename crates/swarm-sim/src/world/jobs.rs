//! The orchestrators of replicated and global jobs, whose tasks run to completion. Every update of the service starts a
//! new iteration.

use super::World;
use super::model::{Id, NodeState, Task, TaskSlot, TaskState};

impl World {
    /// Marks the unfinished tasks of a job's earlier iterations for removal, and returns the current iteration.
    fn run_of(&mut self, id: &Id) -> Option<u64> {
        let iteration = self.services.get(id)?.job?.iteration;
        // Tasks that have ended stay as history.
        let old = self.tasks_of(id).filter(|task| task.iteration != Some(iteration) && task.is_alive());
        let old: Vec<Id> = old.map(|task| Id::clone(&task.id)).collect();
        for task in old {
            self.set_desired(&task, TaskState::Remove);
        }
        Some(iteration)
    }

    /// Creates a job's task. If the current leader has lost the leadership before, creates two tasks: Docker never
    /// stops a former leader's job orchestrator, so a re-elected leader runs two orchestrators (moby#53632).
    fn make_job_task(&mut self, id: &Id, slot: &TaskSlot) {
        self.make_task(id, slot, TaskState::Complete);
        if self.nodes.values().any(|node| node.leader && self.former_leaders.contains(&node.id)) {
            self.make_task(id, slot, TaskState::Complete);
        }
    }

    pub(super) fn reconcile_job(&mut self, id: &Id, at_once: u64, total: u64) {
        let Some(iteration) = self.run_of(id) else { return };
        let (mut done, mut open, mut used) = (0_u64, 0_u64, Vec::new());
        for (slot, tasks) in self.slots.get(id).into_iter().flatten() {
            let of_run: Vec<_> = tasks
                .iter()
                .filter_map(|id| self.tasks.get(id))
                .filter(|task| task.iteration == Some(iteration) && task.desired != TaskState::Remove)
                .collect();
            let TaskSlot::Nth(number) = slot else { continue };
            if of_run.iter().any(|task| task.state == TaskState::Complete) {
                done += 1;
                used.push(*number);
            } else if of_run.iter().any(|task| task.is_wanted() && task.is_alive())
                || of_run.last().is_some_and(|task| !self.should_restart(&task.id))
            {
                open += 1;
                used.push(*number);
            }
        }
        let of_run = || self.tasks_of(id).filter(|task| task.iteration == Some(iteration));
        let completed = of_run().filter(|task| task.state == TaskState::Complete).count() as u64;
        // The engine subtracts unsigned numbers. One completion too many underflows, so the engine keeps creating tasks
        // forever.
        if completed > total {
            if !of_run().any(Task::is_alive) {
                let slot = used.iter().max().map_or(0, |last| last + 1);
                self.make_task(id, &TaskSlot::Nth(slot), TaskState::Complete);
            }
            return;
        }
        let more = total.saturating_sub(done + open).min(at_once.saturating_sub(open));
        let free: Vec<u64> =
            (0..).filter(|slot| !used.contains(slot)).take(usize::try_from(more).unwrap_or(0)).collect();
        for slot in free {
            self.make_job_task(id, &TaskSlot::Nth(slot));
        }
    }

    /// Starts one more task for each replicated job slot that has failed and would not be restarted, as a newly elected
    /// leader does.
    pub(super) fn rerun_failed_jobs(&mut self) {
        let mut due = Vec::new();
        for service in self.services.values() {
            let Some(job) = service.job else { continue };
            for (slot, tasks) in self.slots.get(&service.id).into_iter().flatten() {
                let last = tasks.iter().filter_map(|id| self.tasks.get(id)).max_by_key(|task| task.created);
                let has_failed = |task: &Task| {
                    task.iteration == Some(job.iteration)
                        && task.state == TaskState::Failed
                        && !self.should_restart(&task.id)
                };
                if matches!(slot, TaskSlot::Nth(_)) && last.is_some_and(has_failed) {
                    due.push((Id::clone(&service.id), slot.clone()));
                }
            }
        }
        for (service, slot) in due {
            self.make_task(&service, &slot, TaskState::Complete);
        }
    }

    pub(super) fn reconcile_global_job(&mut self, id: &Id) {
        let Some(iteration) = self.run_of(id) else { return };
        let Some(service) = self.services.get(id) else { return };
        let constraints = service.spec.constraints.clone();
        let mut missing = Vec::new();
        for node in self.nodes.values() {
            let usable = node.availability == "active" && node.state == NodeState::Ready;
            let slot = TaskSlot::On(Id::clone(&node.id));
            let has = self.slot_tasks(id, &slot).iter().filter_map(|id| self.tasks.get(id)).any(|task| {
                task.iteration == Some(iteration) && (task.is_alive() || task.state == TaskState::Complete)
            });
            if usable && !has && Self::meets(node, &constraints) {
                missing.push(slot);
            }
        }
        for slot in missing {
            self.make_job_task(id, &slot);
        }
    }

    /// Schedules a job's orchestrator if one of the job's tasks has ended. After a failure, the orchestrator runs only
    /// after the restart delay.
    pub(super) fn job_sees(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let failed = task.state > TaskState::Complete;
        let (service, delay) = (Id::clone(&task.service), task.spec.restart().1);
        if task.state < TaskState::Complete || task.desired != TaskState::Complete {
            return;
        }
        if failed {
            self.set_desired(id, TaskState::Shutdown);
        }
        self.set_timer(if failed { delay } else { super::MILLI }, super::Timer::Reconcile(service));
    }
}
