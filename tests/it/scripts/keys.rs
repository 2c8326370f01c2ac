//! Drives the console without a terminal. A test presses keys and reads the frames as text, while one loop handles both
//! messages and effects.

use pinnace::console::event_loop::{MsgQueue, MsgSender};
use pinnace::console::{ConsoleCluster, EffectRunner};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::time::Time;
use pinnace_engine::clock::Clock;
use pinnace_tui::action::{Action, KeyContext};
use pinnace_tui::app::update::{follow_up, pace, take_in, update};
use pinnace_tui::app::{Dialog, State, reading_time};
use pinnace_tui::config::{Config, ConfigTexts, Key, SourceText, load};
use pinnace_tui::dialogs::palette::{Palette, PaletteEntry, PaletteTarget};
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::clusters::{ClusterId, ClusterState};
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use tokio::runtime::Handle;

use super::*;
use crate::drawing;
use crate::support::sample;

/// A console with a simulated user.
pub(super) struct Desk {
    state: State,
    effects: EffectRunner,
    messages: MsgQueue,
    clock: Clock,
    ticked: Time,
    quit: bool,
}

impl Desk {
    pub(super) fn open(operator: &Operator, size: (u16, u16)) -> Self {
        Self::with(&operator.given, size)
    }

    pub(super) fn with(given: &TestContext, size: (u16, u16)) -> Self {
        Self::configured(given, size, "settle_seconds = 0\n")
    }

    /// Opens a console with `text` as its `config.toml`.
    pub(super) fn configured(given: &TestContext, size: (u16, u16), text: &str) -> Self {
        Self::over(&[("sim", given)], size, text)
    }

    /// Opens a console on several named clusters, with `text` as its `config.toml`.
    pub(super) fn over(given: &[(&str, &TestContext)], size: (u16, u16), text: &str) -> Self {
        let texts = ConfigTexts { settings: Some(SourceText::new("config.toml", text)), ..ConfigTexts::default() };
        let (config, warnings): (Config, _) = load(&texts);
        assert!(warnings.is_empty() || config.settings.locked_by.is_some(), "{warnings:?}");
        let settings = config.settings.clone();
        let (inbox, messages) = MsgSender::new();
        let clock = given[0].1.cluster.docker.clock();
        let size = TerminalSize { width: size.0, height: size.1 };
        let guard = |name: &str| WriteProtection::of(&settings, &[], &[name.to_owned()]);
        let shown = |name: &str| ClusterState { guard: guard(name), ..ClusterState::new(name, "memory") };
        let clusters = given.iter().map(|(name, _)| shown(name)).collect();
        let state = State::new(clusters, config, size, clock.now(), 0);
        let parts = given.iter().map(|(name, given)| ConsoleCluster {
            name: (*name).to_owned(),
            cluster: given.cluster.clone(),
            guard: guard(name),
            is_open: true,
        });
        let folder = Some(given[0].1.state.clone());
        let effects =
            EffectRunner::start(Handle::current(), inbox, parts.collect(), state.model.active, folder, &settings);
        Self { state, effects, messages, clock, ticked: clock.now(), quit: false }
    }

    /// Returns true if the console has quit.
    pub(super) fn is_over(&self) -> bool {
        self.quit
    }

    /// Simulates a lost terminal or SIGTERM, and waits for all running effects to finish.
    pub(super) async fn hang_up(mut self) {
        self.take(Msg::Terminate);
        assert!(self.quit);
        self.effects.finished(!self.state.is_terminated).await;
    }

    fn take(&mut self, msg: Msg) {
        self.take_at(self.clock.now(), msg);
    }

    fn take_at(&mut self, at: Time, msg: Msg) {
        self.effects.values.hand_to(&mut self.state);
        let effects = update(&mut self.state, ArrivedMsg { at, msg });
        self.run(effects);
    }

    /// Handles the waiting messages and any due tick as one batch, as the event loop does. Returns true if a message
    /// was waiting.
    fn take_waiting(&mut self) -> bool {
        let at = self.clock.now();
        let mut waiting: Vec<Msg> =
            std::iter::from_fn(|| self.messages.try_recv()).map(|arrived| arrived.msg).collect();
        let came = !waiting.is_empty();
        if at.since(self.ticked) >= pace(&self.state).interval().min(Duration::from_secs(1)) {
            self.ticked = at;
            waiting.push(Msg::Tick);
        }
        for msg in waiting {
            self.effects.values.hand_to(&mut self.state);
            let effects = take_in(&mut self.state, ArrivedMsg { at, msg });
            self.run(effects);
        }
        let effects = follow_up(&mut self.state);
        self.run(effects);
        came
    }

    fn run(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            if effect == Effect::Quit {
                self.quit = true;
            }
            self.effects.run(effect);
        }
    }

    /// Presses space-separated keys. Each key is timestamped late enough for the user to have read a new plan or
    /// question.
    pub(super) fn press(&mut self, keys: &str) {
        for key in keys.split_whitespace() {
            let key: Key = key.parse().unwrap();
            let at = reading_time::ends_at(&self.state).unwrap_or_else(|| self.clock.now());
            self.take_at(at, Msg::Key(key));
        }
    }

    pub(super) fn type_in(&mut self, text: &str) {
        self.take(Msg::Paste(text.to_owned()));
    }

    /// Types `text` one key at a time, whereas `type_in` pastes it.
    pub(super) fn key_in(&mut self, text: &str) {
        for c in text.chars() {
            self.press(&match c {
                ' ' => "space".to_owned(),
                '\n' => "enter".to_owned(),
                c => c.to_string(),
            });
        }
    }

    pub(super) fn resize(&mut self, (width, height): (u16, u16)) {
        self.take(Msg::Resize(TerminalSize { width, height }));
    }

    /// Returns the context of the top screen.
    pub(super) fn screen(&self) -> KeyContext {
        self.state.screen_context()
    }

    /// Returns a copy of the console's state, which [`Self::go_back_to`] can restore.
    pub(super) fn state(&self) -> State {
        self.state.clone()
    }

    pub(super) fn go_back_to(&mut self, state: &State) {
        (self.state, self.quit) = (state.clone(), false);
    }

    /// Runs an action through the command palette, so the action needs no key on the current screen.
    pub(super) fn run_action(&mut self, action: Action) {
        let entry = PaletteEntry::new(PaletteTarget::Action(action), "it");
        self.state.modal = Some(Dialog::Palette(Box::new(Palette::new(vec![entry]))));
        self.press("enter");
    }

    /// Returns true if the registry has answered about an image.
    pub(super) fn knows(&self, image: &str) -> bool {
        self.state.model.clusters[ClusterId::FIRST].facts.image(image).answered()
    }

    /// Estimates the size of the console's state from the bytes of its debug output. Events are excluded, because only
    /// a fixed number of them is kept.
    pub(super) fn size(&self) -> usize {
        let world = &self.state.model.clusters[ClusterId::FIRST].world;
        let events = (world.events(), world.service_events());
        format!("{:?}", self.state).len() - format!("{events:?}").len()
    }

    /// Returns each service's name, image, state, and numbers of running and desired tasks, as the console knows them.
    pub(super) fn services(&self) -> Vec<(String, String, String, u64, u64)> {
        let world = &self.state.model.clusters[ClusterId::FIRST].world;
        let row = |(id, service): (&ServiceId, &pinnace_core::swarm::Service)| {
            let (running, desired) =
                world.health(&id.as_str().into()).map_or_default(|health| (health.running, health.desired));
            (
                service.name.clone(),
                service.image().to_owned(),
                format!("{:?}", world.state(&id.as_str().into())),
                running,
                desired,
            )
        };
        let mut rows: Vec<_> = world.services.iter().map(row).collect();
        rows.sort();
        rows
    }

    pub(super) fn text(&self) -> String {
        self.lines().join("\n")
    }

    pub(super) fn lines(&self) -> Vec<String> {
        drawing::lines(&self.buffer())
    }

    pub(super) fn buffer(&self) -> ratatui::buffer::Buffer {
        let size = (self.state.model.size.width, self.state.model.size.height);
        drawing::draw_at(&self.state, size, &self.state.model.config.theme)
    }

    /// Lets time pass, and calls `look` after each batch of messages and every half second.
    pub(super) async fn pass(&mut self, milliseconds: u64, mut look: impl FnMut(&Self)) {
        for step in 0..milliseconds.div_ceil(50) {
            tokio::time::sleep(Duration::from_millis(50)).await;
            if self.take_waiting() || step % 10 == 9 {
                look(self);
            }
        }
    }

    /// Returns the screen after each message that arrives within a second.
    pub(super) async fn frames(&mut self) -> Vec<String> {
        let mut frames = Vec::new();
        tokio::time::sleep(Duration::from_secs(1)).await;
        while let Some(stamped) = self.messages.try_recv() {
            self.take(stamped.msg);
            frames.push(self.text());
        }
        frames
    }

    /// Lets time pass in half-second steps. This is much faster than [`Self::pass`] for tests that need no intermediate
    /// frames.
    pub(super) async fn idle(&mut self, seconds: u64) {
        self.idle_in_steps(seconds * 2, Duration::from_millis(500)).await;
    }

    /// Lets time pass in steps of length `step`. Messages are handled only at the end of each step.
    pub(super) async fn idle_in_steps(&mut self, steps: u64, step: Duration) {
        for _ in 0..steps {
            tokio::time::sleep(step).await;
            self.take_waiting();
        }
    }

    /// Lets time pass until `wanted` accepts the screen's text. Panics after `seconds`.
    pub(super) async fn wait(&mut self, what: &str, seconds: u64, wanted: impl Fn(&str) -> bool) {
        let began = Instant::now();
        for step in 0.. {
            // Drawing is slow, and only the displayed ages change between messages, so most steps skip drawing.
            if self.take_waiting() || step % 20 == 0 {
                let text = self.text();
                if wanted(&text) {
                    return;
                }
                assert!(began.elapsed() < Duration::from_secs(seconds), "no {what} in {seconds} s:\n{text}");
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Waits until the console's journal shows that a database's newest change has ended. The final entry arrives in a
    /// separate event.
    async fn settled(&mut self, database: &str) {
        let group = GroupKey::parse(&format!("database/{database}")).unwrap();
        let is_over = |state: &State| {
            let newest = state.model.clusters[ClusterId::FIRST].world.history(&group).newest();
            newest.is_some_and(|entry| entry.ticket.labels.state.is_terminal())
        };
        for _ in 0..200 {
            if is_over(&self.state) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
            self.take_waiting();
        }
        panic!("the journal does not say in 10 s that the change is over");
    }

    /// Navigates from the first screen to a plan that updates the database node `n1` to `tag`.
    pub(super) async fn plan(&mut self, tag: &str) {
        self.wait("first screen", 10, |text| text.contains("storefront")).await;
        self.press("/");
        self.type_in("storefront member:n1");
        self.press("enter");
        self.wait("the member alone", 10, |text| text.contains("3 shown")).await;
        self.press("g g j p t");
        self.wait("the pins", 10, |text| text.contains("[node.n1]")).await;
        // Uncomment the line, then replace the tag and the closing quote.
        self.press("delete delete end backspace backspace");
        self.type_in(&format!("{tag}\""));
        self.wait("the registry's answer", 10, |text| text.contains("✓ exists") || text.contains("warning: ")).await;
        self.press("esc P");
        self.wait("the plan", 10, |text| text.contains("preview")).await;
    }
}

pub(super) const DATABASE: [&str; 3] = ["postgres-n1-a", "postgres-n1-b", "postgres-n1-c"];

#[tokio::test(start_paused = true)]
async fn there_and_back_by_keys() {
    for size in [(80, 24), (120, 40)].into_iter().take(sample::amount(1, 2)) {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        let before = swarm.specs(&DATABASE).await;
        let (_, new) = swarm.image("pg:2");
        let mut desk = Desk::open(&operator, size);
        desk.plan("2").await;
        desk.press("s a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert!(swarm.tasks(&DATABASE).await.iter().all(|(.., image)| *image == new));
        desk.press("esc g g");
        desk.wait("the fleet", 30, |text| text.contains("3 shown")).await;
        desk.settled("storefront").await;
        desk.press("R");
        desk.wait("the plan back", 10, |text| text.contains("preview")).await;
        desk.press("s a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(swarm.specs(&DATABASE).await, before, "to the letter");
        desk.press("q q");
        assert!(desk.quit, "{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_pin_ends_in_a_question() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let before = swarm.specs(&DATABASE).await;
    let mut desk = Desk::open(&operator, (100, 30));
    desk.plan("bad").await;
    desk.press("a");
    desk.wait("the task's own error and the question", 30, |text| {
        text.contains("(exit 3)") && text.contains("K  keep")
    })
    .await;
    assert_eq!(swarm.specs(&DATABASE).await, before, "back on the old text");
    desk.press("K");
    desk.wait("the outcome", 30, |text| text.contains("failed and was rolled back.")).await;
    desk.press("q q");
    assert!(desk.quit, "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn an_image_is_looked_into_by_keys() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in("postgres-n1-a");
    desk.press("enter");
    desk.wait("the service alone", 10, |text| text.contains("1 shown")).await;
    desk.press("g g G i");
    desk.wait("what it is", 10, |text| text.contains("PLATFORMS") && text.contains("base       unknown")).await;
    desk.press("f G");
    assert!(desk.text().contains("reading layer"), "{}", desk.text());
    desk.wait("that its layers were read", 10, |text| !text.contains("reading layer")).await;
    desk.press("G");
    desk.wait("its files", 10, |text| text.contains("FILES") && text.contains(" unpacked")).await;
    desk.press("esc");
    assert!(desk.text().contains("1 shown"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn quitting_at_a_question_detaches_at_once() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (100, 30));
    desk.plan("2").await;
    // If a database's primary is unknown, the change pauses after each step.
    desk.press("a");
    desk.wait("the pause", 60, |text| text.contains("Continue with the next?")).await;
    let began = Instant::now();
    desk.hang_up().await;
    assert!(began.elapsed() < Duration::from_secs(5), "{:?}", began.elapsed());
    let history = swarm.at("node-2").run(&["history", "storefront", "--json"]).await.exit(0).json();
    assert_eq!(history["changes"][0]["outcome"], "detached", "{history}");
    swarm.at("node-2").run(&["resume", history["changes"][0]["id"].as_str().unwrap(), "--keep"]).await.exit(5);
}
