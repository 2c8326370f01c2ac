//! Checks that only parent and child modules import each other, and that core's top-level modules import only in one
//! direction.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::modules::{Modules, Name};
use super::read;

/// Maps each module to the modules that it uses, and to the source locations of those uses.
type Graph = BTreeMap<Name, BTreeMap<Name, Vec<String>>>;

/// Builds the graph of imports between sibling modules, counting each module together with its descendants. For
/// example, if any screen uses a dialog, then no dialog may use any screen.
fn graph(modules: &Modules) -> Graph {
    let mut graph = Graph::new();
    for (name, module) in &modules.0 {
        // Skip single names, which are either local or already counted through their import.
        for mention in module.paths.mentions.iter().filter(|mention| !mention.is_export && mention.path.len() > 1) {
            let path = modules.resolve(name, &mention.path);
            let Some(owner) = (1..=path.len()).rev().map(|end| &path[..end]).find(|one| modules.0.contains_key(*one))
            else {
                continue;
            };
            // Skip uses between a module and its ancestor, whose paths never diverge.
            let Some(fork) = name.iter().zip(owner).position(|(ours, theirs)| ours != theirs) else { continue };
            let place = format!("{}:{}: {}", module.file, mention.line, path[1..].join("::"));
            graph.entry(name[1..=fork].to_vec()).or_default().entry(owner[1..=fork].to_vec()).or_default().push(place);
        }
    }
    graph
}

/// Returns the shortest cycle from `start` back to itself.
fn circle_from<'g>(start: &'g Name, graph: &'g Graph) -> Option<Vec<&'g Name>> {
    let (mut ways, mut seen) = (VecDeque::from([vec![start]]), BTreeSet::new());
    while let Some(way) = ways.pop_front() {
        for next in graph.get(way[way.len() - 1]).into_iter().flat_map(BTreeMap::keys) {
            let longer = [&way[..], &[next]].concat();
            if next == start {
                return Some(longer);
            }
            if seen.insert(next) {
                ways.push_back(longer);
            }
        }
    }
    None
}

/// Describes the import cycles, shortest first. Each description lists the modules, and the source locations of the
/// link with the fewest uses.
fn circles(modules: &Modules) -> Vec<String> {
    let (mut graph, mut found) = (graph(modules), Vec::new());
    while let Some(circle) = graph.keys().filter_map(|start| circle_from(start, &graph)).min_by_key(Vec::len) {
        let names: Vec<_> = circle.iter().map(|name| name.join("::")).collect();
        let weakest = circle.windows(2).min_by_key(|link| graph[link[0]][link[1]].len()).unwrap();
        let (from, to) = (weakest[0].clone(), weakest[1].clone());
        let places = graph.get_mut(&from).unwrap().remove(&to).unwrap();
        found.push(format!("{}\n    {}", names.join(" → "), places.join("\n    ")));
    }
    found
}

fn assert_no_circles(folder: &str) {
    let modules = Modules::of(&[("crate", folder)], read);
    assert!(graph(&modules).values().any(|used| used.len() > 3), "{folder} was read");
    let found = circles(&modules);
    assert!(found.is_empty(), "{folder} has circles:\n{}", found.join("\n"));
}

#[test]
fn core_has_no_circles_of_modules() {
    assert_no_circles("crates/core/src");
}

#[test]
fn the_engine_has_no_circles_of_modules() {
    assert_no_circles("crates/engine/src");
}

#[test]
fn the_simulator_has_no_circles_of_modules() {
    assert_no_circles("crates/swarm-sim/src");
}

/// Core's top-level modules, lowest layer first. A module may import only the modules before it.
const FLOORS: [&str; 23] = [
    "text",
    "time",
    "finding",
    "reference",
    "swarm",
    "timeline",
    "image",
    "settings",
    "pins",
    "plan",
    "change",
    "journal",
    "world",
    "history",
    "rollout",
    "diagnosis",
    "pinning",
    "planner",
    "admission",
    "report",
    "refresh",
    "queue",
    "wire",
];

#[test]
fn each_subject_of_core_imports_only_from_below() {
    let modules = Modules::of(&[("crate", "crates/core/src")], read);
    let subjects: BTreeSet<&str> = modules.0.keys().filter_map(|name| name.get(1)).map(String::as_str).collect();
    assert_eq!(subjects, BTreeSet::from(FLOORS));
    let found = upward_imports(&modules, &FLOORS);
    assert!(found.is_empty(), "imports from above:\n{}", found.join("\n"));
}

/// Returns the locations where a module imports or re-exports from a later module in `floors`.
fn upward_imports(modules: &Modules, floors: &[&str]) -> Vec<String> {
    let floor = |name: &[String]| floors.iter().position(|floor| name.get(1).is_some_and(|subject| subject == floor));
    let mut found = Vec::new();
    for (name, module) in &modules.0 {
        for mention in module.paths.mentions.iter().filter(|mention| mention.path.len() > 1) {
            let path = modules.resolve(name, &mention.path);
            if path.first() == name.first() && floor(&path) > floor(name) {
                found.push(format!("{}:{}: {}", module.file, mention.line, path[1..].join("::")));
            }
        }
    }
    found
}

#[test]
fn a_planted_import_from_above_is_found() {
    for import in ["use crate::b::X;", "pub use super::b::X;"] {
        let modules = Modules::planted(&[("lib.rs", "mod a; mod b;"), ("a.rs", import), ("b.rs", "")]);
        assert_eq!(upward_imports(&modules, &["a", "b"]), ["src/a.rs:1: b::X"]);
        assert!(upward_imports(&modules, &["b", "a"]).is_empty());
    }
}

#[test]
fn the_front_ends_have_no_circles_of_modules() {
    assert_no_circles("src");
}

#[test]
fn the_parts_of_the_console_have_no_circles() {
    assert_no_circles("crates/pages/src");
    assert_no_circles("crates/tui/src");
}

#[test]
fn planted_circles_are_found() {
    let of = |files: &[(&str, &str)]| circles(&Modules::planted(files));
    let b = ("b.rs", "use crate::a;\nfn f() { format!(\"{}\", super::a::g()); }");
    let two = of(&[("lib.rs", "mod a; mod b;"), ("a.rs", "\nuse crate::b::X;"), b]);
    assert_eq!(two, ["a → b → a\n    src/a.rs:2: b::X"]);
    let in_macro = ("a.rs", "fn f() { vec![(crate::b::X); 2]; }");
    assert_eq!(of(&[("lib.rs", "mod a; mod b;"), in_macro, b]).len(), 1);
    let in_tests = ("a.rs", "#[cfg(test)] mod tests { use crate::b::X; }");
    assert!(of(&[("lib.rs", "mod a; mod b;"), in_tests, b]).is_empty());

    let room = |inner, far| {
        let room = ("room/mod.rs", "mod door; mod inner; use inner::X; pub use inner::Y as Z;");
        of(&[("lib.rs", "mod far; mod room;"), room, ("room/door.rs", ""), ("room/inner.rs", inner), ("far.rs", far)])
    };
    let exported = room("use crate::far::F;", "use crate::room::Z;");
    assert_eq!(exported, ["far → room → far\n    src/far.rs:1: room::inner::Y"]);
    assert!(room("use super::W;", "").is_empty(), "parent and child are one thing");
    assert_eq!(room("use crate::far::F;", "use crate::room::door::D;").len(), 1, "through two children of one folder");
}
