//! Parses pinnace's modules with `syn`, excluding their tests, and resolves the paths that they mention.

use std::collections::BTreeMap;

use proc_macro2::TokenTree;
use syn::parse::{ParseStream, Parser as _};
use syn::visit::{self, Visit};
use syn::{Item, UseTree};

/// The segments of a path. A resolved path starts with a crate name.
pub type Name = Vec<String>;

/// A path as written in the source. For example, `use a::{b, c::d}` has two mentions: `a::b` and `a::c::d`.
pub struct Mention {
    pub path: Name,
    pub line: usize,
    /// True if the path is in a re-export, such as `pub use` or `pub(crate) use`.
    pub is_export: bool,
}

pub struct Module {
    pub file: String,
    pub items: Vec<Item>,
    pub paths: Paths,
}

#[derive(Default)]
pub struct Modules(pub BTreeMap<Name, Module>);

impl Modules {
    /// Reads crates, each given by its name and the folder of its `lib.rs`.
    pub fn of(crates: &[(&str, &str)], read: impl Fn(&str) -> Option<String>) -> Self {
        let mut all = Self::default();
        for (name, folder) in crates {
            all.add_file(vec![(*name).to_owned()], folder, &read);
        }
        all
    }

    /// Builds a crate named `x` from in-memory sources. Each pair has a path relative to `src`, and the file's text.
    pub fn planted(files: &[(&str, &str)]) -> Self {
        let read = |wanted: &str| files.iter().find(|(file, _)| wanted == format!("src/{file}"));
        Self::of(&[("x", "src")], |wanted| read(wanted).map(|(_, text)| (*text).to_owned()))
    }

    fn add_file(&mut self, name: Name, folder: &str, read: &impl Fn(&str) -> Option<String>) {
        let files = [format!("{folder}.rs"), format!("{folder}/mod.rs"), format!("{folder}/lib.rs")];
        let found = files.into_iter().find_map(|file| Some((read(&file)?, file)));
        let (text, file) = found.unwrap_or_else(|| panic!("the module {folder} has no file"));
        let items = syn::parse_file(&text).unwrap_or_else(|error| panic!("{file}: {error}")).items;
        self.add(name, folder, &file, items, read);
    }

    fn add(&mut self, name: Name, folder: &str, file: &str, all: Vec<Item>, read: &impl Fn(&str) -> Option<String>) {
        let (mut items, mut paths) = (Vec::new(), Paths::default());
        for item in all {
            match item {
                Item::Mod(child) if is_for_tests(&child.attrs) => {}
                Item::Mod(child) => {
                    let inner = [name.clone(), vec![child.ident.to_string()]].concat();
                    let folder = format!("{folder}/{}", child.ident);
                    match child.content {
                        Some((_, items)) => self.add(inner, &folder, file, items, read),
                        None => self.add_file(inner, &folder, read),
                    }
                }
                item => {
                    paths.visit_item(&item);
                    items.push(item);
                }
            }
        }
        self.0.insert(name, Module { file: file.to_owned(), items, paths });
    }

    /// Resolves a path written in `module` to its definition, following imports and re-exports. Paths into crates that
    /// were not parsed are returned unchanged, as are single names that the module does not import.
    pub fn resolve(&self, module: &[String], path: &[String]) -> Name {
        let mut at = module.to_vec();
        for (index, segment) in path.iter().enumerate() {
            let child = [at.clone(), vec![segment.clone()]].concat();
            let import = self.0.get(&at).and_then(|module| module.paths.imports.get(segment));
            match (segment.as_str(), import) {
                ("crate", _) => at.truncate(1),
                ("super", _) => at.truncate(at.len() - 1),
                ("self", _) => {}
                _ if self.0.contains_key(&child) => at = child,
                (_, Some(import)) if import[0] != *segment => at = self.resolve(&at, import),
                _ if index == 0 => at = vec![segment.clone()],
                _ => at = child,
            }
        }
        at
    }
}

fn is_for_tests(attributes: &[syn::Attribute]) -> bool {
    let mut lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    lists.any(|list| list.path.is_ident("cfg") && list.tokens.to_string().contains("test"))
}

/// The paths in a piece of code.
#[derive(Default)]
pub struct Paths {
    pub mentions: Vec<Mention>,
    /// The path behind each name that a `use` binds.
    pub imports: BTreeMap<String, Name>,
}

impl Paths {
    fn add_use(&mut self, tree: &UseTree, prefix: &[String], is_export: bool) {
        let longer = |last: &syn::Ident| [prefix, &[last.to_string()]].concat();
        let (last, bound) = match tree {
            UseTree::Path(step) => return self.add_use(&step.tree, &longer(&step.ident), is_export),
            UseTree::Group(group) => return group.items.iter().for_each(|one| self.add_use(one, prefix, is_export)),
            UseTree::Glob(glob) => {
                let line = glob.star_token.span.start().line;
                return self.mentions.push(Mention { path: prefix.to_vec(), line, is_export });
            }
            UseTree::Name(plain) => (&plain.ident, None),
            UseTree::Rename(renamed) => (&renamed.ident, Some(renamed.rename.to_string())),
        };
        let path = if last == "self" { prefix.to_vec() } else { longer(last) };
        self.imports.insert(bound.unwrap_or_else(|| path[path.len() - 1].clone()), path.clone());
        self.mentions.push(Mention { path, line: last.span().start().line, is_export });
    }

    /// Macro arguments have no fixed grammar, so anything that looks like a path counts as a mention.
    fn add_tokens(&mut self, input: ParseStream<'_>) -> syn::Result<()> {
        while !input.is_empty() {
            if let Ok(path) = input.call(syn::Path::parse_mod_style) {
                self.visit_path(&path);
            } else if let Ok(TokenTree::Group(group)) = input.parse() {
                (|inner: ParseStream<'_>| self.add_tokens(inner)).parse2(group.stream())?;
            }
        }
        Ok(())
    }
}

impl Visit<'_> for Paths {
    fn visit_item_use(&mut self, item: &syn::ItemUse) {
        if !is_for_tests(&item.attrs) {
            self.add_use(&item.tree, &[], !matches!(item.vis, syn::Visibility::Inherited));
        }
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let line = path.segments[0].ident.span().start().line;
        let segments = path.segments.iter().map(|segment| segment.ident.to_string());
        self.mentions.push(Mention { path: segments.collect(), line, is_export: false });
        visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        self.visit_path(&call.path);
        call.parse_body_with(|input: ParseStream<'_>| self.add_tokens(input)).unwrap();
    }

    /// A visibility such as `pub(in crate::screens)` does not count as a use of the module.
    fn visit_visibility(&mut self, _: &syn::Visibility) {}
}
