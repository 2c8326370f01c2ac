//! The list of all actions that a key can be bound to.
//!
//! Keymap files, the footer, the palette, the help screen and the README all read it. Only actions of this list
//! can be bound, and each must be carried out by a screen (its `ACTIONS`) or by `update`.

use crate::named_enum::named;

/// Declares the actions. Each has a variant, a name in keymap files, a short label for footer and palette, and
/// a sentence for the help.
macro_rules! actions {
    ($($Variant:ident, $name:literal, $label:literal, $help:literal;)+) => {
        named! {
            /// An action that a key can be bound to.
            pub enum Action { $($Variant, $name, $help;)+ }
        }

        impl Action {
            /// Returns the short label for the footer and the palette.
            pub const fn label(self) -> &'static str {
                match self { $(Self::$Variant => $label,)+ }
            }
        }
    };
}

actions! {
    // Actions for an engineer on call.
    Rollback, "rollback", "roll back", "Plans a rollback to what worked before; while a change runs, rolls it back at once.";
    Candidates, "candidates", "revisions", "Opens the same list as `pick-image`, but plans a rollback to any row that you choose.";
    Why, "why", "why", "Opens the activity chart of this stack. For a service with a pending task, shows what each node lacks and what would help.";
    Pins, "pins", "pins", "Opens the pins of this group, with the cursor on this service.";
    PickImage, "pick-image", "image", "Lists this service's images and earlier revisions. Choose an image to plan an update, or a revision to plan a rollback. On a stack, lists its releases.";
    Plan, "plan", "plan", "Opens the plan for the edited pins.";
    ToPin, "to-pin", "to pin", "Opens the plan that undoes drift: it updates the services back to their pins.";
    AcceptDrift, "accept-drift", "accept", "Opens the plan that accepts what another tool deployed, against a pin or a rollback; it updates no service.";
    AskDatabase, "ask-database", "ask Patroni", "Asks the Patroni of this group for roles and replication, once: by exec, or by a helper service.";
    MakePermanent, "make-permanent", "make permanent", "Opens the plan that writes what this database runs into the spec of its control plane.";
    Redeploy, "redeploy", "redeploy", "Opens the plan that restarts the tasks of this service, or of its group; among the nodes, those that are unevenly spread, to rebalance them.";
    FinishUpdate, "finish-update", "finish update", "Opens the plan that finishes an update which Docker has paused.";
    SendLogin, "send-login", "send login", "Opens the plan that replaces the registry login of this service with yours.";
    ScaleUp, "scale-up", "scale up", "Opens the plan that adds a replica to this service, or starts it again with its last number; in that plan, adds one more.";
    ScaleDown, "scale-down", "scale down", "Opens the plan that removes a replica from this service, or stops it; in that plan, removes one more.";
    SetReplicas, "set-replicas", "scale", "Changes the replica count of this service; 0 stops it.";
    Variables, "variables", "env, limits", "Shows the limits, environment variables and constraints of this service; edit one to plan a hotfix.";
    AddVariable, "add-variable", "add a variable", "Adds a variable, typed as NAME=VALUE, and shows the plan.";
    Unset, "unset", "remove", "Plans the removal of the selected variable, limit or constraint.";
    NodeActions, "node-actions", "change node", "Lists what can be done with this node: drain, pause, activate, label, promote, demote or remove it; the picked action opens its plan.";
    Usage, "usage", "usage", "Lists the CPU and memory of services, and the CPU, memory and disk of nodes.";
    MeasureNodes, "measure-nodes", "measure nodes", "Starts a temporary service that measures each node, its disk and its tasks.";
    Outdated, "outdated", "refresh", "Opens the refresh plan: the services that have a newer build or version, and their updates.";
    Open, "open", "open", "Opens the selected row, or confirms the choice.";
    Settings, "settings", "settings", "Shows the settings of this service: its ports, mounts, labels, constraints and update policy.";
    Logs, "logs", "logs", "Shows the logs of the selected task, service or group.";
    Shell, "shell", "shell", "Opens a shell in the selected task, or in a running task of this service; the console comes back when it ends.";
    History, "history", "history", "Shows the changes of the service or group that this screen is about. Elsewhere, shows all changes and events of the cluster.";
    Timeline, "timeline", "all events", "Shows the history of the whole cluster, from any screen.";
    Report, "report", "handover report", "Shows and copies a handover in Markdown: what is wrong, what changed, and what is still open.";
    Filter, "filter", "filter", "Shows only the rows that match the typed text.";
    ClearFilter, "clear-filter", "clear", "Removes the marks, else the filter; a screen without either closes.";
    SortNext, "sort-next", "sort", "Sorts the services, or the focused nodes, by the next column, such as name or age; after the last one, trouble first again.";
    SortPrevious, "sort-previous", "sort back", "Sorts by the previous column.";
    Inspect, "inspect", "image details", "Shows details of the image under the cursor, from its registry.";
    Files, "files", "files", "Lists the files of the image, read from its layers.";
    Details, "details", "details", "Shows the full text of the selected row or of the problem.";
    Login, "login", "log in", "Logs in to a registry, for this console only; the password is never saved.";
    Copy, "copy", "copy", "Copies the selected row, the plan as docker commands, or for a task the exec command for a shell in its container.";
    CopyFix, "copy-fix", "permanent fix", "Copies the permanent fix: the text for the stack file, or for the database's spec.";

    // The plan.
    Apply, "apply", "apply", "Applies the plan.";
    EndWatch, "end-watch", "end watch, apply", "Ends the change that this plan waits for, if that is only being watched, and then applies the plan, unless the plan has changed.";
    Acknowledge, "acknowledge", "acknowledge", "Acknowledges the warnings, so that the plan can be applied.";
    Options, "options", "options", "Lists the options of the plan with their state and their keys, or hides them again.";
    AcceptUnverified, "accept-unverified", "use unverified", "Accepts images that no registry confirms: they ran here, or are local.";
    StopFirst, "stop-first", "set stop-first", "Switches start-first services whose tasks could clash, such as databases, to stop-first, or back.";
    Override, "override", "override", "Allows an error that is inferred from names, or a risk to a database, or withdraws that; it is recorded in the change's reason.";
    WholeDeploy, "whole-deploy", "whole deploy", "Adds the healthy services that were deployed with the failing ones to this rollback, or leaves them out again.";
    AllAtOnce, "all-at-once", "all at once", "Switches between replacing all bad tasks of a service together, never those of a database, and its rollback policy.";
    Values, "values", "values", "Shows the value of this variable, or those of the parts of this rollback, read from the engine now; they are never recorded or copied.";
    LeaveOut, "leave-out", "leave out", "Leaves this service out of the plan, or includes it again.";
    StepMode, "step-mode", "pause after each", "Turns the pause after each service on or off.";
    MoveUnitDown, "move-unit-down", "move down", "Moves this service after the next one.";
    MoveUnitUp, "move-unit-up", "move up", "Moves this service before the previous one.";

    Credentials, "credentials", "use my login", "Switches between the credentials stored in the services and your own.";
    StartFirst, "start-first", "set start-first", "Switches between the services' own update order and starting new tasks before old ones stop.";
    Via, "via", "control plane", "Switches between updating the services of a database directly, and through its control plane, where pins are permanent.";
    Canary, "canary", "canary first", "Switches between updating all tasks, and one task of each service before the change holds for your decision.";
    PullFirst, "pull-first", "pull first", "Switches between pulling the image on all nodes before any task stops, and as each task starts.";
    Newest, "newest", "newest", "Switches between the digests that run and those the tags name now.";
    Reason, "reason", "reason", "Edits the reason for the change, which the history shows.";
    SavePlan, "save-plan", "save", "Saves the plan to a file, for `pinnace apply FILE`.";

    // Logs.
    Search, "search", "search", "Searches the lines for a text, and marks it.";
    NextMatch, "next-match", "next match", "Moves to the next line that matches the search.";
    PreviousMatch, "previous-match", "previous match", "Moves to the previous line that matches the search.";
    EarlierTask, "earlier-task", "earlier task", "Shows only the task that ended last; then the one before it in its slot.";
    LaterTask, "later-task", "later task", "Shows the task that came after this one in its slot; after the newest, all tasks.";
    Follow, "follow", "follow", "Follows the end of the log, or holds the lines on the screen.";
    Wrap, "wrap", "wrap", "Wraps long lines, or cuts them off; the arrows move sideways.";
    RawLines, "raw-lines", "raw JSON", "Shows lines of JSON as they were written, or by their level and message.";
    Since, "since", "since", "Reads the log from a given time, such as 5m ago or 03:10.";
    SaveLog, "save-log", "save", "Saves the shown lines to a file, with time and task.";

    // A running change, or one left unfinished.
    ContinuePastFailure, "continue-past-failure", "continue", "Continues with the other services after one failed.";
    Stop, "stop", "stop", "Stops after the current service; press it again to detach from the change at once.";
    ResumeContinue, "resume-continue", "finish", "Resumes an unfinished change.";
    ResumeRollBack, "resume-roll-back", "roll back", "Rolls back the services that an unfinished change updated.";
    ResumeKeep, "resume-keep", "keep as is", "Closes an unfinished change and keeps all services as they are.";

    // The pins' text.
    Complete, "complete", "complete", "In the list of images, completes the typed tag; in the text of the pins, opens that list.";
    SelectTag, "select-tag", "select tag", "Selects the tag of the image in this line, which becomes a pin if it is a comment: what you type next replaces it.";
    Edit, "edit", "edit", "Opens the list of images for the selected pin, or moves the cursor into the text.";
    PinNewest, "pin-newest", "newest", "Pins the newest version that does not change a database's data, the newest commit, or the new build of the tag.";
    Unpin, "unpin", "unpin", "Removes the selected pin.";
    PinSameTag, "pin-same-tag", "same for all", "Gives the selected tag to all services of the group that run from its repository.";
    PinView, "pin-view", "table or text", "Switches between the table of the pins and their text.";
    LeaveEditor, "leave-editor", "leave editor", "Leaves the editor: single keys are commands again. The draft is saved.";
    Revert, "revert", "discard", "Discards your edits and shows the pins in force.";
    Undo, "undo", "undo", "Undoes the last edit.";
    Redo, "redo", "redo", "Redoes the last undone edit.";

    // Navigation.
    Back, "back", "back", "Closes this screen or window.";
    Forward, "forward", "forward", "Reopens the last closed screen.";
    NextTrouble, "next-trouble", "next trouble", "Moves to the next row or line with a problem.";
    PreviousTrouble, "previous-trouble", "previous trouble", "Moves to the previous row or line with a problem.";
    Mark, "mark", "mark", "Marks this row, or removes its mark, and moves on; then the keys that change something act on all marked rows.";
    MarkAll, "mark-all", "mark all", "Marks all services that pass the filter, in the flat list all that it lists, or all nodes; again, removes the marks. In a rollback, takes every part.";
    Cluster, "cluster", "cluster 1-9", "Shows the cluster that has this digit; without a digit, moves to the list of clusters.";
    AllClusters, "all-clusters", "all clusters", "Lists the services of all clusters, or only those of the cluster under the cursor.";
    FlatList, "flat-list", "flat list", "Lists what is wrong in all clusters as one list, the worst first; again, cluster by cluster.";
    ToggleFold, "toggle-fold", "fold", "Folds or unfolds the selected row; takes a part of a rollback, or leaves it out.";
    NextPane, "next-pane", "next list", "Moves to the next list: services, nodes and clusters, or the tabs of a service.";
    PreviousPane, "previous-pane", "previous list", "Moves to the previous list.";
    Down, "down", "down", "Moves down by one.";
    Up, "up", "up", "Moves up by one.";
    PageDown, "page-down", "page down", "Moves down by a screen.";
    PageUp, "page-up", "page up", "Moves up by a screen.";
    Top, "top", "top", "Moves to the first row or line.";
    Bottom, "bottom", "bottom", "Moves to the last row or line; logs follow from there.";
    Left, "left", "left", "Folds the selected row, or moves left or to the parent.";
    Right, "right", "right", "Unfolds the selected row, or moves right or to the first child.";

    // The console itself.
    Palette, "palette", "commands", "Finds a command, service, group, node, cluster, change or finding by some of its letters, and goes there.";
    Help, "help", "keys", "Shows the keys that work here.";
    Messages, "messages", "messages", "Shows the messages of this session.";
    ToggleNodes, "toggle-nodes", "nodes", "Goes to the nodes; from there, back to the services, without the lists of clusters and nodes.";
    DetailsPane, "details-pane", "pane", "Hides the pane about the selected row, or shows it again.";
    Tour, "tour", "tour", "Shows or hides the tour of the demo.";
    Mouse, "mouse", "mouse", "Turns the mouse on or off. On: a click selects, a double click opens, the wheel moves, and the keys in the footer can be clicked. Off: the terminal selects text.";
    ThemePicker, "theme-picker", "theme", "Lists the themes to choose from.";
    Refresh, "refresh", "reload", "Reads the swarm again now. Where commits are listed, it reads the dates of all.";
    Redraw, "redraw", "redraw", "Redraws the screen.";
    Quit, "quit", "quit", "Quits the console; asks first while a change is running.";
    ForceQuit, "force-quit", "quit now", "Quits the console from anywhere, also from a text; asks first while a change is running.";
    Suspend, "suspend", "suspend", "Suspends the console until `fg`; not while a change is running.";

    // Inside a text.
    CursorLeft, "cursor-left", "left", "Moves the cursor left by a character.";
    CursorRight, "cursor-right", "right", "Moves the cursor right by a character.";
    CursorUp, "cursor-up", "up", "Moves the cursor up by a line.";
    CursorDown, "cursor-down", "down", "Moves the cursor down by a line.";
    CursorHome, "cursor-home", "line start", "Moves the cursor to the start of the line.";
    CursorEnd, "cursor-end", "line end", "Moves the cursor to the end of the line.";
    CursorWordLeft, "cursor-word-left", "word left", "Moves the cursor left by a word.";
    CursorWordRight, "cursor-word-right", "word right", "Moves the cursor right by a word.";
    DeleteBack, "delete-back", "delete back", "Deletes the character before the cursor.";
    DeleteForward, "delete-forward", "delete", "Deletes the character under the cursor.";
    DeleteWordBack, "delete-word-back", "delete word", "Deletes the word before the cursor.";
    DeleteLine, "delete-line", "delete line", "Deletes the line.";
    Newline, "newline", "new line", "Breaks the line at the cursor.";
}

named! {
    /// The context in which a key is pressed; each has one section in a keymap file.
    pub enum KeyContext {
        Fleet, "fleet", "The first screen: clusters, nodes, and all services.";
        Service, "service", "One service: its tasks, labels and update policy.";
        Node, "node", "One node: whether its machine can be stopped, and its tasks.";
        Pins, "pins", "The pins, while nothing is being typed. A pin is the image that a service should run.";
        PinCell, "pin-cell", "The list of images: type a tag, a commit, a digest or a whole image. Other keys are those of the palette.";
        Editor, "editor", "The text of the pins. A pin is the image that a service should run.";
        Complete, "complete", "The list of images, opened from the text of the pins. Other keys are those of the editor.";
        Plan, "plan", "A plan.";
        Change, "change", "A change: running, unfinished or ended.";
        History, "history", "The history of changes.";
        Candidates, "candidates", "The list of images with the revisions of a service, until you type; and the releases of a stack.";
        Activity, "activity", "The activity chart of a stack, with its events.";
        Usage, "usage", "What services and nodes use of CPU, memory and disk.";
        Outdated, "outdated", "The refresh plan: all services that have a newer build or version.";
        Logs, "logs", "The logs of a task, a service or a group.";
        Image, "image", "The details of an image.";
        Variables, "variables", "The limits and variables of a service.";
        Messages, "messages", "The messages of this session.";
        Help, "help", "The keys that work here.";
        Ask, "ask", "A question that waits for an answer.";
        FooterInput, "prompt", "A line to type into, such as the filter.";
        Palette, "palette", "The search over commands and the cluster, and other lists to pick from by typing.";
        Global, "global", "Everywhere, unless the screen has its own use for the key.";
    }
}

impl Action {
    /// Returns its name in footer, help, palette and manual. Only the key that confirms is named by what it confirms.
    pub const fn label_in(self, context: KeyContext) -> &'static str {
        match (self, context) {
            (Self::Open, KeyContext::PinCell | KeyContext::Complete | KeyContext::Candidates) => "choose",
            (Self::ToggleFold, KeyContext::Plan) => "toggle",
            (Self::MarkAll, KeyContext::Plan) => "restore all",
            (Self::Open, KeyContext::Outdated) => Self::Plan.label(),
            _ => self.label(),
        }
    }
}

impl KeyContext {
    /// Returns whether plain keys are text in this context. If so, only keys that cannot be text reach
    /// [`KeyContext::Global`].
    pub(crate) const fn takes_text(self) -> bool {
        matches!(self, Self::PinCell | Self::Editor | Self::Complete | Self::FooterInput | Self::Palette)
    }

    /// Returns the context that receives the keys this one does not bind, before [`KeyContext::Global`].
    pub const fn under(self) -> Option<Self> {
        match self {
            Self::Complete => Some(Self::Editor),
            Self::PinCell => Some(Self::Palette),
            _ => None,
        }
    }
}

/// Returns whether an action is a command, and neither navigation nor typing.
pub(crate) fn is_command(action: Action) -> bool {
    !is_motion(action) && !is_typing(action) && action != Action::Palette
}

/// Returns whether an action is navigation.
pub fn is_motion(action: Action) -> bool {
    matches!(
        action,
        Action::Down
            | Action::Up
            | Action::PageDown
            | Action::PageUp
            | Action::Top
            | Action::Bottom
            | Action::Left
            | Action::Right
            | Action::NextPane
            | Action::PreviousPane
            | Action::Back
    )
}

/// Returns whether an action edits a text.
pub(crate) fn is_typing(action: Action) -> bool {
    let name = action.name();
    name.starts_with("cursor-") || name.starts_with("delete-") || action == Action::Newline
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_action_has_one_kebab_case_name_and_short_words() {
        let names: BTreeSet<_> = Action::names().collect();
        assert_eq!(names.len(), Action::ALL.len());
        for action in Action::ALL {
            let name = action.name();
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{name}");
            assert!((1..=16).contains(&action.label().len()), "{name}");
            assert!(action.help().ends_with('.'), "{name}");
            assert_eq!(Action::from_name(name), Some(*action));
        }
        assert_eq!(Action::from_name("none"), None, "that word unbinds");
    }

    #[test]
    fn is_written_by_name() {
        let json = serde_json::to_string(&Action::MoveUnitDown).unwrap();
        assert_eq!(json, "\"move-unit-down\"");
        assert_eq!(serde_json::from_str::<Action>(&json).unwrap(), Action::MoveUnitDown);
        let error = serde_json::from_str::<Action>("\"fly\"").unwrap_err().to_string();
        assert!(error.starts_with("unknown name `fly`"), "{error}");
    }
}
