//! The behaviour of an image's containers.

use crate::world::time::{Nanos, SECOND};

/// The behaviour of a container, given by its image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Behaviour {
    /// Runs until it is stopped, then exits with a code.
    Run { code: i64 },
    /// Exits without being stopped.
    Exit {
        /// Time from start to exit.
        after: Nanos,
        code: i64,
    },
    /// Runs, but its health check never passes.
    Unhealthy,
    /// Runs; its health check passes after the given time.
    HealthyAfter(Nanos),
    /// Runs and is healthy, and never streams as a replica of Patroni, or joins another cluster.
    NoStream,
    /// Runs and is healthy, and PostgreSQL does not start under its Patroni.
    NoServer,
    /// Works, but no other db node of pgEdge gets its writes.
    NoReplication,
    /// Runs and is healthy. As Patroni's primary its server crashes so long after the promotion; any other cluster it leaves so
    /// long after its start.
    WorksFor(Nanos),
    /// Runs and is healthy, and answers a probe with this status; with 0, it answers neither probes nor its clients.
    Answers(u16),
    /// Runs until it exceeds its memory limit, if it has one.
    Memory {
        mebibytes: u64,
        /// Mebibytes that it leaks in a second.
        growth: u64,
    },
    /// Cannot be pulled: its registry lacks a layer.
    NoLayer,
    /// Ignores the stop signal; only SIGKILL stops it.
    Stubborn,
    /// Runs and logs the same error every second.
    Erring,
    /// Runs and logs a line at the given interval.
    Chatty(Nanos),
    /// Runs and logs a line of the given number of bytes every ten seconds.
    LongLines(usize),
    /// Fails to start because its program does not exist.
    #[default]
    NoProgram,
}

impl Behaviour {
    /// Parses `sleep[:CODE]`, `exit:CODE`, `exit-after:SECONDS:CODE`, `oneshot`, `memory:MIB[:MIB_PER_SECOND]`, `unhealthy`,
    /// `healthy-after:SECONDS`, `no-stream`, `no-server`, `no-replication`, `works-for:SECONDS`, `answers:STATUS`,
    /// `no-layer`, `stubborn`, `chatty[:SECONDS]`, `long-lines:BYTES`, `no-program`.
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
