//! Describes how a change affected the services that were watched.

use std::collections::BTreeMap;

use super::NAMED;
use crate::change::{NewsKind, ServiceEffect};
use crate::text::{clean, grouped_as_met, join_names};

/// Describes the effects of a change, merging services with the same text into one line. Bad news comes last, but the
/// lines of one service keep their order, so a recovery still follows the failure.
pub fn effect_lines(
    effects: &BTreeMap<String, ServiceEffect>,
    named: impl Fn(&str) -> String,
) -> Vec<(NewsKind, String)> {
    let mut all = Vec::new();
    for (service, effect) in effects {
        let mut place = NewsKind::Good;
        for (kind, text) in effect.news() {
            place = place.max(kind);
            all.push(((place, kind, text), named(service)));
        }
    }
    let mut lines = grouped_as_met(all);
    lines.sort_by_key(|((place, ..), _)| *place);
    let line =
        |((_, kind, text), names): (_, Vec<String>)| (kind, clean(&format!("{}: {text}", join_names(&names, NAMED))));
    lines.into_iter().map(line).collect()
}
