//! Applies the updates of a refresh one after another. An update that an earlier run left unfinished comes first.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::admission::{Admitted, Freshness, Request};
use pinnace_core::change::{OperatorCommand, Progress};
use pinnace_core::image::registry::Facts;
use pinnace_core::plan::{Goal, Plan, PlanOptions};
use pinnace_core::queue::{EntryOutcome, Fate, Queue, QueueEntry};
use pinnace_core::refresh::Remark;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::wire::v1::RefreshOutput;
use pinnace_core::world::World;
use pinnace_engine::execute::RunOutcome;
use pinnace_engine::process::EndSignals;
use pinnace_pages::Doc;

use super::{Output, RefreshOptions, text};
use crate::cli::change::apply::{self, Rerun};
use crate::cli::change::deploy::unfinished::{needs_decision, plan_of, wait_until_idle};
use crate::cli::change::progress_text::is_logged;
use crate::cli::change::result::ChangeResult;
use crate::cli::connect::cluster_guard::admit_change;
use crate::cli::connect::session::Session;
use crate::cli::failure::StartFailure;
use crate::cli::{Exit, Failure};

pub(super) struct RefreshRun<'a> {
    session: &'a Session,
    asked: &'a RefreshOptions,
    pub options: PlanOptions,
    pub facts: Facts,
    pub queue: Queue,
    /// The goal of each update, by its index in the queue.
    goals: BTreeMap<usize, Goal>,
    /// The result text of each finished update that has not been printed yet, by its index in the queue.
    endings: BTreeMap<usize, Doc>,
    printed: BTreeSet<usize>,
    /// The signal handlers, installed when the first change begins. From then on, a signal stops the queue instead of
    /// ending the process.
    signals: Option<EndSignals>,
}

impl<'a> RefreshRun<'a> {
    pub fn new(session: &'a Session, asked: &'a RefreshOptions, options: PlanOptions) -> Self {
        let (queue, goals, endings, printed) = Default::default();
        Self { session, asked, options, facts: session.facts(), queue, goals, endings, printed, signals: None }
    }

    pub fn add(&mut self, updates: Vec<(Goal, Plan)>) {
        for (goal, plan) in updates {
            self.queue.push(plan.group.name.clone(), Some(&goal), plan);
            self.goals.insert(self.queue.entries().len() - 1, goal);
        }
    }

    pub fn has_begun(&self) -> bool {
        self.queue.entries().iter().any(|entry| matches!(entry.fate, Fate::Runs | Fate::Ended(..)))
    }

    /// Deals with the unfinished updates of another run of `pinnace refresh`. Waits for those that are still being
    /// applied, and gives `order` to those that were abandoned, unless they need an operator's decision. A dry run only
    /// lists these updates.
    pub async fn end_interrupted(
        &mut self,
        world: &mut World,
        groups: &BTreeSet<GroupKey>,
        order: OperatorCommand,
    ) -> Result<(), Failure> {
        let session = self.session;
        for group in groups {
            let Some(ticket) = world.history(group).unfinished().map(|entry| entry.ticket.clone()) else { continue };
            let Some(plan) = plan_of(session, world, group, &ticket).await?.filter(|plan| plan.refresh) else {
                continue;
            };
            if self.asked.dry_run {
                let name = ticket.name();
                session.out.remark(&format!(
                    "change {name} from an earlier refresh is unfinished; its outcome may affect this plan"
                ));
                continue;
            }
            let rested = wait_until_idle(session, world, group).await?.unwrap_or(ticket);
            let progress = &Progress::of_ticket(&rested, plan.steps.len());
            if !rested.labels.state.is_terminal() && !needs_decision(&rested, &plan, progress) {
                let goes_on = order == OperatorCommand::Continue;
                let what = if goes_on { "finishing it" } else { "rolling it back" };
                session
                    .out
                    .remark(&format!("change {} from an earlier refresh is unfinished; {what} now", rested.name()));
                let request = Request::TakeOver { change: &rested.change, plan: &plan, progress, order };
                let admitted = admit_change(session, request, &self.asked.how).await?;
                self.queue.push_takeover(group.name.clone(), plan, order);
                self.carry_out(self.queue.entries().len() - 1, admitted, Some(Rerun::after(Some(&rested)))).await?;
            }
            *world = session.world().await?;
        }
        Ok(())
    }

    /// Applies the queued updates in order. A signal stops the queue.
    ///
    /// # Errors
    /// If the cluster refuses changes or stops answering. The remaining updates are then abandoned.
    pub async fn apply_all(&mut self) -> Result<(), Failure> {
        while let Some(at) = self.queue.next_turn() {
            if let Some(signal) = self.signals.as_ref().and_then(EndSignals::first) {
                self.queue.stop(format!("the refresh was stopped by {signal}"));
            } else if let Err(StartFailure { failure, cause }) = Box::pin(self.take_turn(at)).await {
                self.queue.stop(cause);
                return Err(failure);
            }
        }
        Ok(())
    }

    async fn take_turn(&mut self, at: usize) -> Result<(), StartFailure> {
        let (session, goal) = (self.session, &self.goals[&at]);
        let mut world = session.world_around(goal.group()).await?;
        self.facts.forget_databases(goal.group());
        self.facts.expire_for_next_plan();
        let mut draft =
            session.cluster.draft(goal, &self.options, &mut world, &mut self.facts).await.map_err(Failure::from)?;
        draft.plan.refresh_waiting = self.queue.waiting_after(at);
        let draft = &draft;
        let freshness = &self.queue.freshness(at, draft, &world);
        match freshness {
            Freshness::UpToDate => {
                let admitted = admit_change(session, Request::Apply { draft, freshness }, &self.asked.how).await?;
                return self.carry_out(at, admitted, None).await;
            }
            Freshness::Stale(why) => self.queue.refuse(at, why.clone()),
            Freshness::Incomplete | Freshness::Checking => {
                self.queue.refuse(at, "the plan could not be checked".to_owned());
            }
        }
        Ok(())
    }

    async fn carry_out(&mut self, at: usize, admitted: Admitted, rerun: Option<Rerun>) -> Result<(), StartFailure> {
        let (session, output, plan) = (self.session, self.asked.output, admitted.plan().clone());
        let is_silent = output != Output::Text;
        if !is_silent && self.signals.is_none() {
            session.out.gap();
        }
        self.signals = Some(session.cluster.docker.process().end_signals());
        self.queue.begin(at, plan.clone());
        let (progress, run) =
            match Box::pin(apply::carry_out(session, admitted, &self.asked.how, rerun, is_silent)).await {
                Ok(ended) => ended,
                // Another change of the same group started first.
                Err(refusal) if refusal.failure.exit == Exit::Choice => {
                    self.queue.refuse(at, refusal.cause);
                    return Ok(());
                }
                Err(failure) => return Err(failure),
            };
        self.queue.end(at, &progress, if let RunOutcome::Ended(state) = run { Some(state) } else { None });
        if output == Output::Json {
            return Ok(());
        }

        let entry = &self.queue.entries()[at];
        let ending = if entry.describe().is_empty() {
            text::success(entry, &progress)
        } else {
            let result = Box::pin(ChangeResult::read(session, &plan, progress, run)).await;
            Box::pin(text::ending(session, entry, &result)).await
        };
        // A terminal keeps no progress lines, so the result can be printed right away. Other output collects the
        // results at the end.
        if is_silent || is_logged(session) {
            self.endings.insert(at, ending);
        } else {
            session.out.print(&ending);
            self.printed.insert(at);
        }
        Ok(())
    }

    /// Prints the result of each update, followed by the totals.
    pub fn print_end(&self, remarks: &[Remark]) {
        if self.queue.entries().is_empty() {
            return;
        }
        if self.printed.is_empty() {
            self.session.out.gap();
        }
        self.print_endings();
        text::print_sum(self.session, &self.queue, remarks);
        self.offer_undo();
    }

    /// Prints the report that is the command's only output with `--quiet`. `news` contains the remarks that need
    /// attention.
    pub fn print_report(&self, news: &[Remark]) {
        if self.queue.entries().is_empty() && news.is_empty() {
            return;
        }
        text::print_headline(self.session, &self.queue, news);
        self.print_endings();
        text::print_remarks(self.session, news);
        self.offer_undo();
    }

    pub fn print_json(&self, remarks: &[Remark]) {
        self.session.out.json(&RefreshOutput {
            cluster: &self.session.name,
            level: self.asked.level,
            updates: self.queue.entries().iter().map(Into::into).collect(),
            remarks: remarks.iter().map(Into::into).collect(),
        });
    }

    fn print_endings(&self) {
        for (at, entry) in self.queue.entries().iter().enumerate().filter(|(at, _)| !self.printed.contains(at)) {
            self.session.out.print(self.endings.get(&at).unwrap_or(&text::describe_result(entry, Doc::default())));
        }
    }

    fn offer_undo(&self) {
        let is_update = |entry: &QueueEntry| entry.outcome() == EntryOutcome::Updated;
        if self.queue.entries().iter().any(is_update) {
            self.session.out.hint(&(Command::UndoRefresh + " rolls these updates back"));
        }
    }
}
