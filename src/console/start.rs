//! Starts and stops the console. Start-up launches the cluster watches, the keyboard reader and the signal handlers.
//! Shutdown waits for the running changes.

use std::env;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use colorchoice::ColorChoice;
use pinnace_core::finding::Severity;
use pinnace_core::text::command::Command;
use pinnace_core::world::World;
use pinnace_engine::clock;
use pinnace_engine::journal::LOCAL_JOURNAL;
use pinnace_tui::app::State;
use pinnace_tui::app::last_lines::LeftChanges;
use pinnace_tui::app::update::take_in;
use pinnace_tui::config::{ColorDepth, Config, ConfigWarning};
use pinnace_tui::model::Notice;
use pinnace_tui::model::clusters::ClusterState;
use pinnace_tui::model::tour::Tour;
use pinnace_tui::msg::{Effect, Msg};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::cluster_task::ConsoleCluster;
use super::effects::EffectRunner;
use super::event_loop::{self, MsgSender};
use super::fault::ConsoleFault;
use super::layout_file;
use super::screen_recorder::ScreenRecorder;
use super::terminal::{ConsoleTerminal, install_panic_hook};
use super::terminal_input::read_terminal;
use crate::out::charset;
use crate::{program_log, recorder};

pub struct ConsoleSetup {
    /// The clusters to list, starting with the selected cluster.
    pub clusters: Vec<ConsoleCluster>,
    /// A message and a hint for each configured cluster that cannot be used.
    pub unusable: Vec<(String, String)>,
    /// True if the operator explicitly selected the first cluster. Otherwise, the console may start on the cluster that
    /// it showed last time.
    pub is_named: bool,
    /// The folder for local state, such as change logs and pin drafts. `None` if there is no such folder.
    pub state: Option<PathBuf>,
    pub config: Config,
    pub warnings: Vec<ConfigWarning>,
    /// The time zone for displayed times, in seconds east of UTC.
    pub offset: i32,
    /// The file from `--record`, to which the screen is recorded.
    pub record: Option<PathBuf>,
}

/// Runs the console. Returns once the operator has quit and no step of a change is still running.
///
/// # Errors
/// If there is no terminal, or writing to the terminal fails.
pub async fn console(parts: ConsoleSetup) -> io::Result<()> {
    shown(parts, None).await
}

/// Runs the console with the guided tour.
///
/// # Errors
/// If there is no terminal, or writing to the terminal fails.
pub async fn demo(parts: ConsoleSetup) -> io::Result<()> {
    shown(parts, Some(Tour::default())).await
}

/// Watches the first cluster without a screen, and stores what an open console would store, such as Docker events and
/// other tools' deploys. Calls `look` whenever the known state changes. Ends on SIGTERM, SIGINT, SIGHUP or SIGQUIT.
pub async fn record(parts: ConsoleSetup, mut look: impl FnMut(&World)) -> io::Result<()> {
    let Some(first) = parts.clusters.into_iter().next() else { return Ok(()) };
    let look = |world: &World| {
        look(world);
        true
    };
    recorder::record_while(first.cluster.with_state(parts.state), &parts.config.settings, first.guard, look).await
}

async fn shown(parts: ConsoleSetup, tour: Option<Tour>) -> io::Result<()> {
    let handle = Handle::current();
    // The loop blocks while it waits for messages, so it runs on a thread of its own.
    spawn_blocking(move || open(&handle, parts, tour)).await?
}

/// Returns the console's initial state for a cluster that has not been observed yet.
fn listed(cluster: &ConsoleCluster) -> ClusterState {
    let shown = ClusterState {
        guard: cluster.guard,
        has_local_journal: cluster.cluster.journal.is_local(),
        sudo: cluster.cluster.docker.process().sudo(),
        ..ClusterState::new(&cluster.name, &cluster.cluster.docker.address())
    };
    if cluster.is_open { shown } else { shown.closed() }
}

/// Detects the terminal's colour depth from the environment. `--color` overrides `NO_COLOR`.
pub(super) fn color_depth() -> ColorDepth {
    ColorDepth::detect(|name| match (name, ColorChoice::global()) {
        ("NO_COLOR", ColorChoice::Never) => Some("1".to_owned()),
        ("NO_COLOR", ColorChoice::Always) => None,
        _ => env::var_os(name).map(|value| value.to_string_lossy().into_owned()),
    })
}

fn screen_recorder(path: &Path, inbox: &MsgSender) -> io::Result<ScreenRecorder> {
    let started = ScreenRecorder::start(path, event_loop::size()?, inbox.clone());
    started.map_err(|error| io::Error::other(format!("cannot record to {}: {error}", path.display())))
}

/// Adds a notice to the console for each problem with the configuration or the clusters.
fn note_warnings(state: &mut State, parts: &ConsoleSetup) {
    let mut note =
        |text: String, hint| state.model.note(Notice { at: clock::now(), severity: Severity::Warning, text, hint });
    for warning in &parts.warnings {
        note(format!("{}: {}", warning.place(), warning.message), warning.hint.clone().unwrap_or_default());
    }
    for (text, hint) in &parts.unusable {
        note(text.clone(), hint.clone());
    }
    if parts.clusters.iter().any(|cluster| cluster.cluster.journal.is_local()) {
        let hint = "use `--journal swarm` if pinnace may create configs in the swarm".to_owned();
        note(LOCAL_JOURNAL.to_owned(), hint);
    }
    // Add this notice last, so that it is the one on the screen.
    if let Some(mistake) = &parts.config.settings.locked_by {
        let text = format!("read-only: line {} of the configuration: {}", mistake.line, mistake.message);
        note(text, format!("correct {}, and start pinnace again", mistake.file));
    }
}

fn open(handle: &Handle, parts: ConsoleSetup, tour: Option<Tour>) -> io::Result<()> {
    let depth = color_depth();
    let (inbox, messages) = MsgSender::new();
    // Open the recording first, so that a bad path is reported before the console takes over the screen.
    let recorder = parts.record.as_ref().map(|path| screen_recorder(path, &inbox)).transpose()?;
    let mut screen = ConsoleTerminal::enter(depth)?;
    if let Some(recorder) = recorder {
        screen.record(recorder, depth)?;
    }
    let sender = inbox.clone();
    install_panic_hook(move |panic| {
        let text = format!("internal error in pinnace: {panic}");
        sender.send(Msg::Notice(Notice { at: clock::now(), severity: Severity::Error, text, hint: String::new() }));
    });
    let notices = inbox.clone();
    program_log::report_to(move |notice| notices.send(notice));
    event_loop::watch_signals(handle, &inbox)?;
    let clusters = parts.clusters.iter().map(listed).collect();
    let mut config = parts.config.clone().for_depth(depth);
    config.settings.ascii |= charset::is_ascii_only(|name| env::var(name).ok());
    let mut state = State::new(clusters, config, event_loop::size()?, clock::now(), parts.offset);
    state.model.tour = tour;
    note_warnings(&mut state, &parts);
    let mut layout = None;
    if let Some(folder) = &parts.state {
        match layout_file::read_layout(folder) {
            Ok(Some(layout)) => layout.restore(&mut state, parts.is_named),
            Ok(None) => {}
            Err(text) => {
                let hint = "the file will be replaced when you next change the layout".to_owned();
                state.model.note(Notice { at: clock::now(), severity: Severity::Warning, text, hint });
            }
        }
        if parts.clusters.first().is_some_and(|cluster| !cluster.cluster.docker.is_read_only()) {
            layout = Some(layout_file::LayoutWriter::start(handle, folder.clone(), inbox.clone()));
        }
    }
    let settings = &parts.config.settings;
    let mut effects =
        EffectRunner::start(handle.clone(), inbox.clone(), parts.clusters, state.model.active, parts.state, settings);
    screen.values = effects.values.clone();
    event_loop::watch_size(handle, inbox.clone())?;
    read_terminal(inbox, screen.answers())?;
    let ended = event_loop::run(&mut state, &messages, &mut screen, |effect: Effect| match (effect, &layout) {
        (Effect::SaveLayout(text), Some(layout)) => layout.save(text),
        (other, _) => effects.run(other),
    });
    if let Some(layout) = layout {
        handle.block_on(layout.finish());
    }
    drop(screen);
    let note = |line: &str| {
        if ended.is_ok() {
            crate::out::Out::Standard.note(line);
        }
    };
    if let Some(path) = parts.record {
        note(&format!("play the recording with {}", Command::Replay(path)));
    }
    let left = LeftChanges::of(&state);
    left.awaited(&state).iter().for_each(|line| note(line));
    effects.finish(ended.is_ok() && !state.is_terminated);
    while let Some(message) = messages.try_recv() {
        if matches!(
            message.msg,
            Msg::ChangeStarted { .. } | Msg::ChangeEvent { .. } | Msg::ChangeEnded { .. } | Msg::ChangeRefused { .. }
        ) {
            // Discard the effects, because the console has closed.
            let _ = take_in(&mut state, message);
        }
    }
    left.outcomes(&state).iter().for_each(|line| note(line));
    // Drawing fails once the terminal has hung up, which is not an error of the console.
    if io::stdin().is_terminal() { ended.map_err(|error| ConsoleFault::wrap(error, &state)) } else { Ok(()) }
}
