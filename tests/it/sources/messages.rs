//! Checks that console messages contain no resource handles or secrets, so that they can be recorded and replayed.

use std::collections::{BTreeMap, BTreeSet};

use syn::Item;
use syn::visit::Visit;

use super::modules::{Modules, Name, Paths};
use super::read;

/// Types that are handles to a resource, or that hold secrets.
const NEVER: &[&str] = &[
    "Redacted",
    "RegistryCredential",
    "Sender",
    "UnboundedSender",
    "Receiver",
    "UnboundedReceiver",
    "JoinHandle",
    "Handle",
    "Mutex",
    "RwLock",
    "RefCell",
    "Cell",
    "File",
    "TcpStream",
    "UnixStream",
    "Instant",
    "dyn",
    "fn",
];

/// Maps each of pinnace's types to the types that it contains directly.
type Contents = BTreeMap<Name, BTreeSet<Name>>;

/// Finds `dyn` and `fn`, which can hold anything.
#[derive(Default)]
struct Opaque(BTreeSet<Name>);

impl Visit<'_> for Opaque {
    fn visit_type_trait_object(&mut self, _: &syn::TypeTraitObject) {
        self.0.insert(vec!["dyn".to_owned()]);
    }

    fn visit_type_fn_ptr(&mut self, _: &syn::TypeFnPtr) {
        self.0.insert(vec!["fn".to_owned()]);
    }
}

fn contents(modules: &Modules) -> Contents {
    let mut found = Contents::new();
    for (name, module) in &modules.0 {
        for item in &module.items {
            let (Item::Struct(syn::ItemStruct { ident, .. })
            | Item::Enum(syn::ItemEnum { ident, .. })
            | Item::Type(syn::ItemType { ident, .. })) = item
            else {
                continue;
            };
            let (mut paths, mut opaque) = (Paths::default(), Opaque::default());
            paths.visit_item(item);
            opaque.visit_item(item);
            let local = |path: Name| if path.len() == 1 { [name.clone(), path].concat() } else { path };
            let held = paths.mentions.iter().map(|mention| local(modules.resolve(name, &mention.path)));
            found.insert(local(vec![ident.to_string()]), held.chain(opaque.0).collect());
        }
    }
    found
}

/// Returns a path from the type `from` to each type that it contains at any depth, such as `Msg > Seen > Redacted`.
fn ways(all: &Contents, from: &str) -> Vec<String> {
    let starts = all.keys().filter(|name| name[name.len() - 1] == from);
    let mut open: Vec<_> = starts.map(|name| (name, from.to_owned())).collect();
    assert!(!open.is_empty(), "no type is named {from}");
    let (mut seen, mut found) = (BTreeSet::new(), Vec::new());
    while let Some((name, way)) = open.pop() {
        for held in &all[name] {
            let longer = format!("{way} > {}", held[held.len() - 1]);
            if all.contains_key(held) && !is_forbidden(&longer) && seen.insert(held) {
                open.push((held, longer.clone()));
            }
            found.push(longer);
        }
    }
    found.sort();
    found
}

fn is_forbidden(way: &str) -> bool {
    NEVER.iter().any(|name| way.ends_with(&format!(" > {name}")))
}

fn forbidden(all: &Contents, from: &str) -> Vec<String> {
    ways(all, from).into_iter().filter(|way| is_forbidden(way)).collect()
}

#[test]
fn messages_hold_no_handle_and_no_secret() {
    let all = contents(&Modules::of(
        &[
            ("pinnace_core", "crates/core/src"),
            ("pinnace_pages", "crates/pages/src"),
            ("pinnace_tui", "crates/tui/src"),
        ],
        read,
    ));
    assert_eq!(forbidden(&all, "ArrivedMsg"), Vec::<String>::new());
    // An effect may hold one secret, the password for a registry login. The password never comes back in a message.
    assert_eq!(forbidden(&all, "Effect").iter().filter(|way| way.starts_with("Effect > Redacted")).count(), 1);
    let ways = ways(&all, "ArrivedMsg");
    for name in ["Observation", "FactUpdate", "ChangeEvent", "Key"] {
        assert!(ways.iter().any(|way| way.contains(&format!(" > {name} > "))), "{name} was not looked into");
    }
}

#[test]
fn a_planted_secret_is_found() {
    let msg = "use crate::seen::Seen; pub enum Msg { Key(Key), Seen { seen: Vec<Seen> } } \
               use pinnace_core::text::redacted::Redacted; struct Other { way: Redacted }";
    let seen = "use pinnace_core::text::redacted::Redacted; pub struct Seen(Vec<Login>); \
                struct Login { password: Redacted, done: Option<Box<dyn Fn()>> }";
    let all = contents(&Modules::planted(&[("lib.rs", "mod msg; mod seen;"), ("msg.rs", msg), ("seen.rs", seen)]));
    assert_eq!(forbidden(&all, "Msg"), ["Msg > Seen > Login > Redacted", "Msg > Seen > Login > dyn"]);
}
