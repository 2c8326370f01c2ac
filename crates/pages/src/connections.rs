//! The pages of a connection test: what it will do, and what it found.

use pinnace_core::diagnosis::connections::{CallResult, CallRow, ConnectionReport, ConnectionTest};
use pinnace_core::text::name_list::counted;
use pinnace_core::text::name_list::join_names;

use crate::doc::Doc;
use crate::input::Input;
use crate::table::{Column, Fit, Table};
use crate::{Text, Tone};

/// The most nodes that get a column each. With more, only the nodes with a fault do.
const COLUMNS: usize = 6;

/// Says what the test starts, and what it connects to.
pub fn plan(input: &Input<'_>, test: &ConnectionTest) -> Doc {
    let mut doc = Doc::default();
    let networks = test.networks().into_iter().map(|id| input.world.network_name(id).flatten().unwrap_or(id));
    let (image, nodes) = (&input.settings.probe_image, counted(test.nodes.len(), "node"));
    doc.fact("helper", [format!("a temporary service with {image}, on {nodes}")]);
    doc.fact("joins", [join_names(&Vec::from_iter(networks), usize::MAX)]);
    let mut targets: Vec<_> = test.calls.iter().map(|call| format!("{}:{}", call.server_name, call.port)).collect();
    targets.sort();
    targets.dedup();
    doc.fact("tries", [format!("the tasks of {}", targets.join(", "))]);
    doc.fact(
        "sends",
        ["`GET /` and a ping; a task that refuses is asked where it listens, with `cat`"]
            .map(|text| Tone::Plain.prose(text)),
    );
    doc
}

pub fn build(report: &ConnectionReport) -> Doc {
    let mut doc = Doc::default();
    let has_fault =
        |at: &usize| report.calls.iter().any(|call| call.results[*at].iter().any(|own| *own != CallResult::Ok));
    let mut shown: Vec<_> = (0..report.nodes.len()).collect();
    if shown.len() > COLUMNS {
        shown.sort_by_key(|at| !has_fault(at));
        shown.truncate(COLUMNS);
    }
    let nodes = shown.iter().map(|at| Column::new(&report.nodes[*at], Fit::Whole));
    let row = |call: &CallRow| {
        let names = [call.from.as_deref().unwrap_or("any").into(), format!("{}:{}", call.to, call.port).into()];
        names.into_iter().chain(shown.iter().map(|at| cell(&call.results[*at]))).collect()
    };
    let columns = [Column::new("FROM", Fit::Name), Column::new("TO", Fit::Name)];
    doc.table(Table::of(columns.into_iter().chain(nodes), report.calls.iter().map(row)));
    if let more @ 1.. = report.nodes.len() - shown.len() {
        doc.say(&format!("… and {} more; `--json` lists all", counted(more, "node")));
    }
    for fault in &report.faults {
        doc.gap();
        doc.paragraph(Tone::Bad.of("✖ "), Tone::Plain.prose(&fault.text));
        doc.next([fault.next.clone()]);
    }
    doc.gap();
    if report.faults.is_empty() && !report.calls.is_empty() {
        let nodes = counted(report.nodes.len(), "node");
        doc.paragraph(Tone::Good.of("✓ "), format!("every task that was tried answers, from {nodes}"));
    } else if report.faults.is_empty() {
        doc.say("No call was tested. A test needs a running service with an overlay network and a known port.");
    }
    for gap in &report.untested {
        doc.paragraph(Tone::Unknown.of("? "), Tone::Plain.prose(format!("not tested: {gap}")));
    }
    doc
}

/// Shows the worst result from one node, and how many tasks have it if others do not.
fn cell(results: &[CallResult]) -> Text {
    let Some(&worst) = results.iter().max() else { return Text::default() };
    let count = results.iter().filter(|own| **own == worst).count();
    let share = if count < results.len() { format!(" {count}/{}", results.len()) } else { String::new() };
    (if worst == CallResult::Ok { Tone::Good } else { Tone::Bad }).of(format!("{worst}{share}"))
}
