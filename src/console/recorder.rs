//! The console without a screen: it watches a cluster and records what happens, until the process has to end.

use std::io;
use std::time::Duration;

use tokio::runtime::Handle;

use super::effects::EffectRunner;
use super::event_loop::{MsgSender, watch_signals};
use super::start::ConsoleSetup;
use pinnace_core::world::World;
use pinnace_tui::clusters::ClusterId;
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use pinnace_tui::screens::history::state::{HistoryScope, HistoryState};
use pinnace_tui::state::{ClusterState, Screen, State};
use pinnace_tui::update::{follow_up, take_in};

/// The interval between two looks at what arrived.
const INTERVAL: Duration = Duration::from_secs(1);

/// Watches the first cluster as a console with an open timeline does, and records what happens. `look` receives the cluster
/// after each change. Ends on SIGTERM, SIGINT, SIGHUP and SIGQUIT.
///
/// # Errors
/// If the signals cannot be received.
pub async fn record(parts: ConsoleSetup, mut look: impl FnMut(&World)) -> io::Result<()> {
    let look = |world: &World| {
        look(world);
        true
    };
    record_while(parts, look).await
}

/// Records like [`record`], and also ends when `look` returns false.
pub(crate) async fn record_while(mut parts: ConsoleSetup, mut look: impl FnMut(&World) -> bool) -> io::Result<()> {
    parts.clusters.truncate(1);
    let Some(cluster) = parts.clusters.first() else { return Ok(()) };
    let clock = cluster.cluster.docker.clock();
    let shown =
        ClusterState { guard: cluster.guard, ..ClusterState::new(&cluster.name, &cluster.cluster.docker.address()) };
    let settings = parts.config.settings.clone();
    let size = TerminalSize { width: 80, height: 60 };
    let mut state = State::new(vec![shown], parts.config, size, clock.now(), parts.offset);
    // The records of the changes on the screen are read.
    state.screens.push(Screen::History(HistoryState::new(ClusterId::FIRST, HistoryScope::Everything)));
    let (inbox, messages) = MsgSender::new();
    watch_signals(&Handle::current(), &inbox)?;
    let mut runner =
        EffectRunner::start(Handle::current(), inbox, parts.clusters, state.active, parts.state, &settings);
    loop {
        let mut effects = take_in(&mut state, ArrivedMsg { at: clock.now(), msg: Msg::Tick });
        let mut has_news = false;
        while let Some(message) = messages.try_recv() {
            has_news = true;
            effects.extend(take_in(&mut state, ArrivedMsg { at: clock.now(), ..message }));
        }
        effects.extend(follow_up(&mut state));
        has_news |= effects.iter().any(|effect| matches!(effect, Effect::RecordEvents { .. }));
        if let Some(one) = state.clusters.get(ClusterId::FIRST).filter(|_| has_news)
            && !look(&one.world)
        {
            effects.push(Effect::Quit);
        }
        for effect in effects {
            if effect == Effect::Quit {
                runner.finished(false).await;
                return Ok(());
            }
            runner.run(effect);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
