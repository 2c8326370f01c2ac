//! Defines how the containers of a simulated image behave, for example whether they crash or pass their health check.

use crate::world::time::{Nanos, SECOND};

/// What a simulated container does once started. The image or the variable `SIM_BEHAVIOUR` selects the behaviour.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Behaviour {
    /// The container runs until it is stopped, and then exits with `code`.
    Run { code: i64 },
    /// The container exits on its own after a fixed time.
    Exit { after: Nanos, code: i64 },
    /// The container runs, but never passes its health check.
    Unhealthy,
    /// The container passes its health check after the given time.
    HealthyAfter(Nanos),
    /// The container is healthy, but never streams as a Patroni replica, and never joins any other kind of cluster.
    NoStream,
    /// The container is healthy and Patroni runs, but PostgreSQL fails to start.
    NoServer,
    /// PostgreSQL works, but its writes are not replicated to the other pgEdge db nodes.
    NoReplication,
    /// The container stays healthy, but stops working after the given time. On a Patroni primary, PostgreSQL crashes,
    /// and the time counts from the promotion. A member of any other cluster leaves the cluster, and the time counts
    /// from the task's start.
    WorksFor(Nanos),
    /// The container is healthy, and answers probes with this HTTP status. With status 0, neither probes nor clients
    /// get an answer.
    Answers(u16),
    /// The container uses the given amount of memory, and is killed on exceeding its memory limit.
    Memory {
        mebibytes: u64,
        /// How fast the container leaks memory, in MiB per second.
        growth: u64,
    },
    /// The image cannot be pulled, because a layer is missing from the registry.
    NoLayer,
    /// The container ignores the stop signal, and only stops on SIGKILL.
    Stubborn,
    /// The container keeps running, but logs the same error every second.
    Erring,
    /// The container logs a line at the given interval.
    Chatty(Nanos),
    /// The container logs a line of the given number of bytes every ten seconds.
    LongLines(usize),
    /// The container fails to start, because its executable does not exist.
    #[default]
    NoProgram,
}

impl Behaviour {
    /// Parses a behaviour as written in a scenario or in `SIM_BEHAVIOUR`. Returns `None` for invalid text.
    ///
    /// The forms are `sleep[:CODE]`, `run[:CODE]`, `exit:CODE`, `exit-after:SECONDS:CODE`, `oneshot`,
    /// `memory:MIB[:MIB_PER_SECOND]`, `unhealthy`, `healthy-after:SECONDS`, `no-stream`, `no-server`, `no-replication`,
    /// `works-for:SECONDS`, `answers:STATUS`, `no-layer`, `stubborn`, `erring`, `chatty[:SECONDS]`, `long-lines:BYTES`
    /// and `no-program`.
    pub fn of(text: &str) -> Option<Self> {
        let mut words = text.split(':');
        let kind = words.next()?;
        let mut number = || words.next().map(|word| word.parse::<f64>().ok());
        let seconds = |given: f64| std::time::Duration::try_from_secs_f64(given).ok();
        let nanos = |given: f64| seconds(given).and_then(|given| Nanos::try_from(given.as_nanos()).ok());
        #[expect(clippy::cast_possible_truncation, reason = "exit codes are small")]
        let code = |given: f64| given as i64;
        Some(match kind {
            "sleep" | "run" => Self::Run { code: number().flatten().map_or(0, code) },
            "exit" => Self::Exit { after: SECOND / 10, code: code(number()??) },
            "exit-after" => Self::Exit { after: nanos(number()??)?, code: code(number()??) },
            "oneshot" => Self::Exit { after: SECOND / 10, code: 0 },
            "unhealthy" => Self::Unhealthy,
            "healthy-after" => Self::HealthyAfter(nanos(number()??)?),
            "memory" => Self::Memory {
                mebibytes: words.next()?.parse().ok()?,
                growth: words.next().unwrap_or("0").parse().ok()?,
            },
            "no-stream" => Self::NoStream,
            "erring" => Self::Erring,
            "no-server" => Self::NoServer,
            "no-replication" => Self::NoReplication,
            "works-for" => Self::WorksFor(nanos(number()??)?),
            "no-layer" => Self::NoLayer,
            "answers" => Self::Answers(text.split_once(':')?.1.parse().ok()?),
            "stubborn" => Self::Stubborn,
            "chatty" => Self::Chatty(nanos(number().flatten().unwrap_or(1.0))?),
            "long-lines" => Self::LongLines(text.split_once(':')?.1.parse().ok()?),
            "no-program" => Self::NoProgram,
            _ => return None,
        })
    }
}
