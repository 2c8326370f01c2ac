//! Sends an update request to the control plane until the database's spec reflects it.
//!
//! The request has no precondition and cannot be fenced. If the response is lost, reading the spec back shows whether
//! the request arrived. Repeating a request is harmless.

use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::plan::{Direction, StepState};
use pinnace_core::swarm::databases::control_plane::Delegation;
use pinnace_core::text::problem::Problem;

use super::LOOK;
use crate::databases::{ControlPlane, NotAccepted};
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;

/// The maximum number of times to send a request whose response is lost.
const POSTS: u32 = 3;

pub(super) enum RequestEnd {
    /// The request was accepted. Holds the client and the id of the control plane's task.
    Accepted(Box<ControlPlane>, String),
    /// The request cannot proceed. Holds the state to give its steps, and the reason.
    Ended(StepState, Problem),
    /// The operator interrupted the wait for the control plane, for example by asking for a rollback.
    Interrupted,
}

/// Sends the request to the control plane, unless the database's spec already reflects it. `places` holds the indexes
/// of the request's steps.
pub(super) async fn post(request: &Delegation, run: &mut ChangeRun, places: &[usize]) -> Result<RequestEnd, LeaseLost> {
    let (first, database, clock) = (places[0], &request.database, run.cluster.docker.clock());
    let refused = |why: String| RequestEnd::Ended(StepState::RolledBack, Problem::new(why, "plan again").not_started());
    let (began, mut posts) = (clock.boottime(), 0);
    // The newest update task before the first POST, which therefore cannot be this request's task.
    let mut earlier = None;
    loop {
        let read = async {
            let api = ControlPlane::find(&run.cluster, request.service.as_ref()).await?;
            let (spec, task) = (api.spec(database).await?, api.newest_task(database).await?);
            Ok::<_, String>((api, spec, task))
        };
        let (api, spec, task) = match read.await {
            Ok(read) => read,
            Err(why) if run.state_of(first) == StepState::Untouched => return Ok(refused(why)),
            Err(why) if clock.boottime().saturating_sub(began) > run.options.stuck => {
                return Err(LeaseLost::Stuck(why));
            }
            Err(why) => {
                run.trouble(&why);
                if is_interrupted(run).await? {
                    return Ok(RequestEnd::Interrupted);
                }
                continue;
            }
        };
        run.trouble("");
        let (layout, is_same) = (spec.layout(), spec.has_rest(&request.rest));
        let is_announced = run.state_of(first) == StepState::Updating;
        // If a request does not change the layout, only its task shows that it was sent.
        let is_sent = posts > 0 || task.as_ref().is_some_and(|(_, is_open)| *is_open);
        let task = task.map(|(id, _)| id);
        let has_landed = layout.means_as(&request.after) && (is_sent || !layout.means_as(&request.before));
        if is_announced
            && has_landed
            && let Some(task) = task.clone().filter(|_| task != earlier)
        {
            return Ok(RequestEnd::Accepted(Box::new(api), task));
        }
        if !is_same || !(layout.means_as(&request.before) || layout.means_as(&request.after)) {
            let problem = Problem::new(
                "the database's spec has changed since the plan was made",
                "find out who changed it, then plan again",
            );
            return Ok(RequestEnd::Ended(StepState::Superseded, problem));
        }
        if posts == POSTS {
            return Err(LeaseLost::Stuck("the control plane has not confirmed or rejected the update".to_owned()));
        }
        if !is_announced {
            run.mark_all(places, StepState::Updating).await?;
            // Compare the spec again, so that nothing happens between that read and the request.
            continue;
        }
        run.emit(ChangeEventKind::Phase { unit: first, phase: StepPhase::Update, direction: Direction::Forward });
        run.keeper.fresh().await?;
        if posts == 0 {
            earlier = task;
        }
        posts += 1;
        match api.post(request, spec).await {
            Ok(task) => return Ok(RequestEnd::Accepted(Box::new(api), task)),
            Err(NotAccepted::Refused(why)) if posts == 1 => return Ok(refused(why)),
            Err(NotAccepted::Refused(why) | NotAccepted::Unknown(why)) => run.trouble(&why),
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Sleeps for one polling interval, and returns true if pinnace should stop waiting for the control plane, because the
/// operator interrupted the change or the change is being rolled back.
async fn is_interrupted(run: &mut ChangeRun) -> Result<bool, LeaseLost> {
    // As in a rollback, an order to stop does not end the wait, because the task is under way.
    Ok(run.is_called_off_after(LOOK, Direction::Back).await? || run.progress.going_back)
}
