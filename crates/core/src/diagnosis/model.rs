//! A diagnosis, as `why`, `status` and a failed change print it.

use super::remedy::NextStep;
use serde::{Deserialize, Serialize};

/// What is wrong with a service or a node, why, and what to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// Set if it needs attention now; otherwise this is about recent failures.
    pub is_wrong: bool,
    /// What the engine shows.
    pub symptom: String,
    /// The telling line in the log of the task that ended last, without secrets.
    pub last_words: Option<String>,
    /// Up to five lines of that log: the final error, or else its end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excerpt: Vec<String>,
    /// The place of the telling line in the excerpt.
    #[serde(skip)]
    pub main_line: usize,
    /// Unset if the excerpt is only the end of a log without an error.
    #[serde(skip)]
    pub quotes_error: bool,
    /// Why there are no last words, if the log was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_last_words: Option<String>,
    /// The best first.
    pub suspects: Vec<DiagnosisSuspect>,
    /// What to do about the first suspect.
    pub next: Option<NextStep>,
    /// The services that likely fail because of it.
    pub victims: Vec<String>,
}

/// A possible cause in a [`Diagnosis`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiagnosisSuspect {
    /// `deploy`, `service`, `node`, `memory`, `disk`, `bind-source`, `volume-options`, `port`, `login`, `image`, `placement`,
    /// `restarts` or `unknown`.
    pub kind: SuspectKind,
    /// The name of the service, node, path, volume or image.
    pub subject: String,
    /// Set if it is proven.
    pub is_certain: bool,
    /// What happened to it.
    pub text: String,
    /// What speaks for it or against it; may be empty.
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SuspectKind {
    Deploy,
    Service,
    Node,
    Memory,
    Disk,
    BindSource,
    VolumeOptions,
    Port,
    Login,
    Image,
    Placement,
    Restarts,
    #[serde(other)]
    Unknown,
}

impl DiagnosisSuspect {
    /// Describes it as the first suspect: `likely cause: shop_redis was scaled to 0`.
    pub fn headline(&self) -> String {
        format!("{}: {}", if self.is_likely() { "likely cause" } else { "cause" }, self.text)
    }

    fn with_reason(&self) -> String {
        format!("{}. {}", self.text, self.reason).trim_end().to_owned()
    }

    pub fn is_likely(&self) -> bool {
        !self.is_certain && self.kind != SuspectKind::Unknown
    }
}

impl Diagnosis {
    /// Returns its log, its suspects and its victims as labelled lines. One without a label continues the line before.
    pub fn lines(&self) -> Vec<(&'static str, String)> {
        [self.log_lines(), self.cause_lines()].concat()
    }

    pub fn log_label(&self) -> &'static str {
        if self.quotes_error { "error" } else { "last output" }
    }

    pub fn log_lines(&self) -> Vec<(&'static str, String)> {
        labelled(if self.main_line == 0 { self.log_label() } else { "last output" }, self.excerpt.clone())
            .chain(self.no_last_words.clone().map(|why| ("log", why)))
            .collect()
    }

    /// Returns the lines about its suspects and its victims, the most important first.
    pub fn cause_lines(&self) -> Vec<(&'static str, String)> {
        self.suspect_lines().into_iter().chain(self.describe_victims().map(|victims| ("affects", victims))).collect()
    }

    pub fn suspect_lines(&self) -> Vec<(&'static str, String)> {
        let mut lines = Vec::from_iter(self.describe_cause().map(|cause| ("cause", cause)));
        lines.extend(self.further_causes(true).map(|cause| ("also", cause)));
        lines.extend(self.further_causes(false).map(|cause| ("possible", cause)));
        lines
    }

    /// Describes the first suspect, with the reason for it.
    pub fn describe_cause(&self) -> Option<String> {
        let first = self.suspects.first()?;
        Some(format!("{}{}", if first.is_likely() { "likely: " } else { "" }, first.with_reason()))
    }

    /// Describes the other suspects: either those that are proven, or those that are not.
    pub fn further_causes(&self, is_certain: bool) -> impl Iterator<Item = String> {
        self.suspects
            .iter()
            .skip(1)
            .filter(move |suspect| suspect.is_certain == is_certain)
            .map(DiagnosisSuspect::with_reason)
    }

    pub fn describe_victims(&self) -> Option<String> {
        (!self.victims.is_empty()).then(|| crate::text::name_list::join_names(&self.victims, 8))
    }
}

/// Gives the first of some lines a label.
pub(super) fn labelled(label: &'static str, lines: Vec<String>) -> impl Iterator<Item = (&'static str, String)> {
    std::iter::once(label).chain(std::iter::repeat("")).zip(lines)
}
