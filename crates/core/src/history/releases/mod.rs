//! Decides when a group is stored as a release, which releases are kept, and how they are listed.
//!
//! A *release* holds the specs of a group at a time when the group worked. The engine crate stores it encrypted in a
//! Docker config (`docker/releases/`). Anything that changes afterwards, such as the mark of a crash loop, is stored in
//! a label next to the encryption key (`docker/releases/ledger.rs`).
//!
//! Releases need no planner or executor of their own. A rollback treats them as additional revisions, and a restore is
//! planned as a proposal, like the deploy of a stack file.
//!
//! Start at [`Capture::of`] in `capture.rs`, which assesses a group's services. `keeping.rs` decides what to store and
//! remove, and `list.rs` describes releases for display.

mod capture;
mod keeping;
mod list;

pub use capture::{Capture, CapturedService};
pub use keeping::{Keeping, crash_marks, next_number, surplus};
pub use list::ReleaseRow;

#[cfg(test)]
mod sample {
    use crate::journal::{GroupReleases, Release, ReleasedService, SpecOutline, SpecStanding};
    use crate::swarm::{Fingerprint, OuterParts, SpecContent, UntouchedHash};
    use crate::timeline::Workload;

    /// Parses a sample service. `a1` is the first spec of service `a`, which worked. `a1!` is unproven, `a1-` is idle,
    /// and `a1x` crashed later.
    pub fn service(word: &str) -> ReleasedService {
        let spec = SpecOutline {
            name: word[..1].to_owned(),
            short_name: word[..1].to_owned(),
            state: Fingerprint::of(&word[..2]),
            editable_fields: crate::sample::editable_fields(&format!("r.io/app:{}", &word[1..2])),
            stack_image: None,
            orders: crate::swarm::StartFirst::default(),
            content: SpecContent {
                template: std::sync::Arc::default(),
                text: UntouchedHash::default(),
                outer: OuterParts::default(),
            },
        };
        let standing = match &word[2..] {
            "!" => SpecStanding::Unproven,
            "-" => SpecStanding::Idle,
            _ => SpecStanding::Worked,
        };
        ReleasedService {
            spec,
            workload: Workload::Server,
            standing,
            crashed_later: &word[2..] == "x",
            changes: Vec::new(),
        }
    }

    /// Builds sample releases. `kept` is a comma-separated list of releases, numbered from 1, and `present` is the
    /// group's current state. Each consists of space-separated words for `service`.
    pub fn releases(kept: &str, present: &str) -> GroupReleases {
        let release = |(text, number): (&str, u64)| {
            let services = text.split_whitespace().map(service).collect();
            Release { number, stored: None, reached: None, by: String::new(), services }
        };
        let mut kept: Vec<_> = kept.split_terminator(',').zip(1..).map(release).collect();
        kept.reverse();
        let present = present.split_whitespace().map(|word| service(word).spec).collect();
        GroupReleases { kept, present, ..GroupReleases::default() }
    }
}
