//! The screens, one folder each, and the trait that they implement.
//!
//! A screen sees the [`Model`] and its own state: never the stack of screens, a dialog, or another screen. What two of
//! them share is in the model, in the widgets, or in [`commands`].

pub(crate) mod activity;
pub(crate) mod change;
pub mod chooser;
pub mod commands;
pub mod fleet;
pub(crate) mod history;
pub mod image_details;
pub mod logs;
pub(crate) mod node;

pub mod pins;
pub mod plan;
pub(crate) mod releases;
pub(crate) mod remedy;
pub mod service;
pub(crate) mod service_keys;
pub(crate) mod service_pane;
pub(crate) mod usage;

use std::collections::BTreeSet;

use pinnace_core::change::OperatorCommand;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{DriftResolution, Goal, ReplicaTarget, Step};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use ratatui::Frame;

use self::commands::ScalableService;
use crate::action::{Action, KeyContext};
use crate::layout::{Area as _, Panes, scrolled};
use crate::model::changes::ChangeKey;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::timeline::HistoryScope;
use crate::model::unavailable::Unavailable;
use crate::model::{Model, permanent_fix, shell};
use crate::motion::ListState;
use crate::msg::{Effect, Msg};
use crate::prompts::{ActionToConfirm, FooterInputPurpose, ImagePurpose, ImageRequest, PinTarget, TextDialog};

/// A screen. It sees the model and its own state, and asks for anything else with an [`Intent`] or an [`Effect`].
pub(crate) trait Screen {
    /// Returns the section of the keymap for the next key.
    fn context(&self) -> KeyContext;

    /// Returns what the cursor is on.
    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a>;

    /// Returns what an action means now, or why it is not possible. Only the screen's own actions, those of every
    /// screen, and motions come here. The footer calls it for each key in each frame, so costly work is left to
    /// [`Self::run`].
    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        resolve_common(model, selection, action)
    }

    /// Carries out an action that was resolved to [`Intent::Local`].
    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome;

    fn draw(&self, frame: &mut Frame<'_>, model: &Model);

    /// Lists the actions for the footer, the most useful first. It shows the first few that are possible.
    fn keys(&self, model: &Model, selection: &Selection<'_>) -> Vec<Action>;

    /// Returns what an action would be applied to, if that is worth saying after its name: `to 2.8.0`.
    fn object(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Option<String> {
        service_keys::object(model, selection, action)
    }

    /// Returns the ids of the tasks whose logs the pane shows.
    fn followed_tasks(&self, _model: &Model) -> Vec<String> {
        Vec::new()
    }

    /// Takes what a message has for this screen, also while another one is on top. Lines of a log are moved out of the message.
    fn receive(&mut self, _model: &mut Model, _msg: &mut Msg) {}

    /// Works out what follows from the messages since the last call, before the next key or frame.
    fn follow_up(&mut self, _model: &mut Model, _news: News, _effects: &mut Vec<Effect>) {}

    /// Starts over with what is known now, because the operator asked for that.
    fn refresh(&mut self, _model: &Model) {}

    /// Returns the clusters that the screen shows.
    fn shown_clusters(&self, model: &Model) -> Vec<ClusterId> {
        vec![model.active]
    }

    /// Returns the ids of the services whose tasks the screen shows, in one of its clusters.
    fn in_view(&self, _model: &Model, _cluster: ClusterId) -> Vec<ServiceId> {
        Vec::new()
    }

    /// Returns the queries to one of its clusters for what the screen needs: change records, images, tags.
    fn wanted_facts(&self, _model: &Model, _cluster: ClusterId) -> BTreeSet<FactQuery> {
        BTreeSet::new()
    }

    /// Returns the group whose activity chart the screen shows, and that has to be kept current.
    fn charted(&self, _model: &Model) -> Option<(ClusterId, GroupKey)> {
        None
    }

    /// Lists the images on the screen besides the selected one.
    fn images(&self) -> Vec<String> {
        Vec::new()
    }

    /// Takes a character that is no key of the screen; returns whether it has a use for it.
    fn type_in(&mut self, _model: &mut Model, _c: char) -> bool {
        false
    }

    fn paste(&mut self, _model: &mut Model, _text: &str) {}

    /// Returns the present text of an input line; `None` if the screen has no such line.
    fn line(&self, _what: FooterInputPurpose) -> Option<&str> {
        None
    }

    /// Stores the text typed so far in an input line.
    fn take_line(&mut self, _model: &mut Model, _what: FooterInputPurpose, _text: &str) {}

    /// Takes the text that was entered in an input line. After an error, the line stays open.
    fn enter_line(
        &mut self,
        _model: &mut Model,
        _what: FooterInputPurpose,
        _text: &str,
        _effects: &mut Vec<Effect>,
    ) -> Result<(), String> {
        Ok(())
    }

    /// Returns what a click on this cell means. It may move the focus to another pane.
    fn click(&mut self, _model: &mut Model, _column: u16, _row: u16) -> Option<Click> {
        None
    }

    /// Ends what the screen began, when it is closed.
    fn close(&mut self, _model: &mut Model, _effects: &mut Vec<Effect>) -> Closed {
        Closed::ForGood
    }
}

/// What an action means now, or why it is not possible. Footer, help, palette and the key itself all use it.
pub type Resolution = Result<Intent, Unavailable>;

/// What an action does, with everything that is needed to carry it out.
#[derive(Clone, Debug, PartialEq)]
pub enum Intent {
    /// Leaves the action to the open dialog or the top screen, such as a motion.
    Local(Action),
    /// Runs an action of the console itself, such as quitting.
    Console(Action),
    Open(Destination),
    /// Opens the plans for these goals, one for each group.
    Plan(Vec<(ClusterId, Goal)>),
    /// Plans a number of replicas: in the plan that is shown, else in a new one.
    Scale(ScalableService, ReplicaTarget),
    /// Asks for whatever the operator has to confirm first, then acts.
    Confirm(ActionToConfirm),
    /// Sends an order to the change that is shown.
    Order(OperatorCommand),
    /// Opens an input line. Cancelling it restores `before`, or else the text that it was opened with.
    Prompt {
        what: FooterInputPurpose,
        before: Option<String>,
    },
    Show(TextDialog),
    /// Leaves the terminal to the command with these words.
    Shell(Vec<String>),
    /// Reads the values of the parts of a step, and shows them.
    ShowValues {
        cluster: ClusterId,
        step: Box<Step>,
    },
    /// Reads the limits and variables of a service, and shows them.
    ShowVariables {
        cluster: ClusterId,
        service: ServiceId,
    },
    SendLogin {
        cluster: ClusterId,
        service: ServiceId,
    },
    ChooseImage(ImageRequest),
    /// Closes the chooser, and puts the image into the draft of the pins below it.
    SetPin(PinTarget, String),
    /// Lists what can be done with these nodes of the active cluster, by their ids.
    PickNodeAction(Vec<NodeId>),
}

impl Intent {
    pub(crate) fn plan(cluster: ClusterId, goal: Goal) -> Self {
        Self::Plan(vec![(cluster, goal)])
    }

    /// Opens the chooser for an update of these pins; `name` says what they cover.
    pub(crate) fn update(mut targets: Vec<PinTarget>, name: String) -> Resolution {
        let target = (!targets.is_empty()).then(|| targets.remove(0)).ok_or(Unavailable::Gone)?;
        Ok(Self::ChooseImage(ImageRequest {
            target,
            name,
            purpose: ImagePurpose::Update { others: targets, service: None },
        }))
    }

    pub(crate) fn history(cluster: ClusterId, scope: HistoryScope) -> Self {
        Self::Open(Destination::History { cluster, scope, newest_of: None })
    }
}

/// A screen to open over the others.
#[derive(Clone, Debug, PartialEq)]
pub enum Destination {
    Service {
        cluster: ClusterId,
        id: ServiceId,
        name: String,
        group: GroupKey,
    },
    Node {
        cluster: ClusterId,
        id: NodeId,
    },
    /// The history; the cursor is on the newest entry of `newest_of`, if that is given.
    History {
        cluster: ClusterId,
        scope: HistoryScope,
        newest_of: Option<GroupKey>,
    },
    /// The logs of services; only those of `task`, by its id, if that is given.
    Logs {
        cluster: ClusterId,
        subject: LogSubject,
        task: Option<String>,
    },
    /// The pins of a group; the cursor is on that of `service`, by its name.
    Pins {
        cluster: ClusterId,
        group: GroupKey,
        service: Option<String>,
    },
    Change {
        cluster: ClusterId,
        group: GroupKey,
        id: ChangeKey,
    },

    Releases {
        cluster: ClusterId,
        group: GroupKey,
    },
    /// The activity chart of a group.
    Activity {
        cluster: ClusterId,
        group: GroupKey,
    },
    /// What is outdated in a cluster.
    Outdated(ClusterId),
    Usage(ClusterId),
    /// The details of the selected image.
    Image(ImageRef),
}

/// The result of [`Screen::run`].
#[must_use]
#[derive(Debug)]
pub(crate) enum ActionOutcome {
    Handled,
    /// The action means nothing to the screen, or nothing now.
    NotMine,
    /// The rest is left to the app.
    Then(Intent),
}

impl ActionOutcome {
    fn handled(is_handled: bool) -> Self {
        if is_handled { Self::Handled } else { Self::NotMine }
    }

    fn show(text: Option<TextDialog>) -> Self {
        text.map_or(Self::Handled, |text| Self::Then(Intent::Show(text)))
    }

    fn prompt(what: FooterInputPurpose) -> Self {
        Self::Then(Intent::Prompt { what, before: None })
    }
}

/// What happened since the last [`Screen::follow_up`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct News {
    /// Set if what is known of the swarm or of images changed.
    pub knowledge: bool,
    /// Set if the details of an image may read differently.
    pub image: bool,
    /// Set if the screen is shown. One below another may put its work off.
    pub is_on_top: bool,
}

/// What a click means.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Click {
    Press(Action),
    /// A click on an item of a list, with its index and that of the selected one.
    Item {
        selected: usize,
        clicked: usize,
    },
}

impl Click {
    /// Finds the row at a cell of the screen, in a table of `count` rows with one line each.
    fn on_row(panes: &Panes, scroll: ListState, count: usize, column: u16, row: u16) -> Option<Self> {
        let clicked = scrolled(scroll.top, (scroll.at, 1), panes.page(), count) + panes.rows().line_at(column, row)?;
        (clicked < count).then_some(Self::Item { selected: scroll.at, clicked })
    }
}

/// What becomes of a closed screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Closed {
    /// It is dropped, because it was made for a moment that has passed.
    ForGood,
    /// It is kept, so that it can be opened again.
    ForNow,
}

/// Resolves an action as it is meant on any screen.
pub(crate) fn resolve_common(model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
    match action {
        Action::Rollback => commands::rollback(model, selection, selection.planned()?),
        Action::Redeploy => commands::redeploy(model, selection),
        Action::FinishUpdate => commands::finish_update(model, selection),
        Action::ToPin => commands::drift(model, selection, DriftResolution::Back),
        Action::AcceptDrift => commands::drift(model, selection, DriftResolution::Accept),
        Action::ScaleUp | Action::ScaleDown | Action::SetReplicas => commands::scale(model, selection, action),
        Action::SendLogin => {
            Ok(Intent::SendLogin { cluster: selection.cluster, service: selection.service_id()?.clone() })
        }
        Action::Variables => {
            Ok(Intent::ShowVariables { cluster: selection.cluster, service: selection.service_id()?.clone() })
        }
        Action::Settings => selection.service_id().map(|_| Intent::Console(action)),
        Action::Cluster if model.clusters.count() < 2 => {
            Err(Unavailable::Obstacle("only one cluster is configured".to_owned()))
        }
        Action::Cluster => Ok(Intent::Console(action)),
        Action::Shell => shell::of_selection(model, selection).map(Intent::Shell),
        Action::PickImage => commands::pick_image(model, selection),
        Action::NodeActions => Ok(Intent::PickNodeAction(vec![commands::selected_node(model, selection)?.id.clone()])),
        Action::AskDatabase => commands::patroni_query(model, selection).map(|_| Intent::Console(action)),
        Action::MakePermanent => commands::make_permanent(model, selection),
        Action::Pins => commands::open_pins(model, selection),
        Action::Logs => commands::open_logs(model, selection),
        Action::Candidates => commands::open_candidates(model, selection),
        Action::Inspect => Ok(Intent::Open(Destination::Image(selection.image_ref()?))),
        Action::History | Action::Timeline => Ok(Intent::history(model.active, HistoryScope::All)),
        Action::Outdated => Ok(Intent::Open(Destination::Outdated(selection.cluster))),
        Action::Usage => Ok(Intent::Open(Destination::Usage(selection.cluster))),
        Action::CopyFix => permanent_fix::check(model, selection).map(|()| Intent::Console(action)),
        _ if EVERYWHERE.contains(&action) => Ok(Intent::Console(action)),
        _ => Ok(Intent::Local(action)),
    }
}

/// Leaves an action to the screen if it is possible.
pub(crate) fn local_if(is_possible: bool, action: Action, reason: Unavailable) -> Resolution {
    if is_possible { Ok(Intent::Local(action)) } else { Err(reason) }
}

/// The actions that every screen offers: they act on the selection or on the console itself.
pub(crate) const EVERYWHERE: &[Action] = &[
    Action::Quit,
    Action::ForceQuit,
    Action::Suspend,
    Action::Redraw,
    Action::Refresh,
    Action::Tour,
    Action::Help,
    Action::Messages,
    Action::Palette,
    Action::ThemePicker,
    Action::Mouse,
    Action::Back,
    Action::Forward,
    Action::Logs,
    Action::History,
    Action::Timeline,
    Action::Report,
    Action::Pins,
    Action::Inspect,
    Action::Candidates,
    Action::Rollback,
    Action::Redeploy,
    Action::FinishUpdate,
    Action::SendLogin,
    Action::ToPin,
    Action::AcceptDrift,
    Action::ScaleUp,
    Action::ScaleDown,
    Action::SetReplicas,
    Action::Login,
    Action::CopyFix,
    Action::AskDatabase,
    Action::MakePermanent,
];

/// The services whose log is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSubject {
    pub group: GroupKey,
    pub services: Vec<ServiceId>,
    /// The name of the service, or of the group for all of its services.
    pub name: String,
    /// Set for all services of the group.
    pub is_group: bool,
}
