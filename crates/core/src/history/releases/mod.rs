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
pub use keeping::{Keeping, crash_marks, expired, next_number, surplus};
pub use list::ReleaseRow;

#[cfg(test)]
mod sample {
    use crate::journal::{GroupReleases, Release, ReleasedService, SpecOutline, SpecStanding};
    use crate::swarm::{Fingerprint, OuterParts, SpecContent, UntouchedHash};
    use crate::timeline::Workload;

    /// Builds a sample service from a short notation. `a1` is version 1 of the service `a`, known to have worked. A
    /// suffix changes that: `a1!` is not proven to work, `a1-` was idle, and `a1x` crashed later.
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

    /// Builds sample releases from the notation of `service`. For example, `a1 b1,a2 b1` in `kept` gives releases 1 and
    /// 2, each with two services. `present` lists the group's current services in the same way.
    pub fn releases(kept: &str, present: &str) -> GroupReleases {
        let release = |(text, number): (&str, u64)| {
            let services = text.split_whitespace().map(service).collect();
            Release { number, stored: None, reached: None, by: String::new(), predates_group: false, services }
        };
        let mut kept: Vec<_> = kept.split_terminator(',').zip(1..).map(release).collect();
        kept.reverse();
        let present = present.split_whitespace().map(|word| service(word).spec).collect();
        GroupReleases { kept, present, ..GroupReleases::default() }
    }
}
