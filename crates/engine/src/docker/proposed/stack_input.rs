//! The stack files and environment variables of a deploy. The files are read only once, because a pipe cannot be read
//! twice.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IsTerminal as _, Read as _, Seek, Write};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use pinnace_core::pinning::stack_file::{
    DroppedParts, IncompleteValue, TOO_EXPANDED, UnsetUse, Variables, read_env_file,
};
use pinnace_core::plan::{EmptiedValue, VariableGap};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::saved_text::{InputFileKind, decode};
use serde_json::Value;

use crate::text_files::{is_standard_stream, name_of, read_file, read_text};

#[derive(Default)]
pub struct StackInput {
    files: Vec<(PathBuf, Vec<u8>)>,
    /// The variables from `--env-file` that the stack files mention. Other variables, such as `PATH`, must not affect
    /// the Docker CLI itself.
    variables: Variables,
    gaps: BTreeMap<String, VariableGap>,
    pub(super) dropped: DroppedParts,
    /// The first error that `pinnace check` would report in the stack files. An error from the Docker CLI takes
    /// precedence.
    pub mistake: Option<String>,
}

/// Refuses a large file before the Docker CLI reads it, which takes five times its size in memory. The CLI reports a
/// missing one. A device such as `/dev/urandom` has no size, so it is read up to the limit. A pipe can be read only once.
fn check_size(path: &Path) -> Result<(), String> {
    let (kind, Ok(file)) = (InputFileKind::EnvFile, path.metadata()) else { return Ok(()) };
    let is_endless = || {
        let device = File::open(path).ok().filter(|device| !device.is_terminal());
        device.is_some_and(|device| {
            io::copy(&mut device.take(kind.limit() + 1), &mut io::sink()).is_ok_and(|size| size > kind.limit())
        })
    };
    if file.len() > kind.limit() || (file.file_type().is_char_device() && is_endless()) {
        return Err(format!("{}: {}", name_of(path), kind.too_large()));
    }
    Ok(())
}

impl StackInput {
    /// Reads the stack files and environment files. Variables in `shell` override those in the environment files.
    ///
    /// # Errors
    /// The name of a file that cannot be read, and the reason.
    pub fn read(files: &[PathBuf], env_files: &[PathBuf], shell: &Variables) -> Result<Self, String> {
        let mut input = Self::default();
        let beside = files.first().and_then(|file| file.parent()).map(|folder| folder.join(".env"));
        for file in [PathBuf::from(".env")].into_iter().chain(beside).filter(|file| file.is_file()) {
            // `.env` is read only to give a hint, so the variables before a syntax error are enough.
            let mut unread = Variables::new();
            drop(read_variables(&file, shell, &mut unread));
            input.gaps.extend(unread.into_keys().map(|name| (name, VariableGap::Unread(name_of(&file)))));
        }
        let mut from_files = Variables::new();
        for file in env_files {
            let before = from_files.clone();
            let mut incomplete =
                read_variables(file, shell, &mut from_files).map_err(|why| format!("{}: {why}", name_of(file)))?;
            input.gaps.retain(|name, _| before.get(name) == from_files.get(name));
            incomplete.sort_by_key(|value| value.is_cut);
            for value in incomplete {
                let gap = if value.is_cut { VariableGap::Cut } else { VariableGap::Incomplete };
                input.gaps.insert(value.name, gap(name_of(file)));
            }
        }
        from_files.retain(|name, _| !shell.contains_key(name));
        let mut known = from_files.clone();
        known.retain(|name, _| !input.gaps.contains_key(name));
        known.extend(shell.clone());
        let empty = known.iter().filter(|(_, value)| value.is_empty());
        input.gaps.extend(empty.map(|(name, _)| (name.clone(), VariableGap::Empty)));
        for file in files {
            let name = name_of(file);
            let bytes = read_file(file, InputFileKind::StackFile).map_err(|why| format!("{name}: {why}"))?;
            let text = decode(bytes.clone()).map_err(|why| format!("{name}: {why}"))?;
            match input.dropped.add(&name, &text, &known) {
                Ok(paths) => paths.iter().try_for_each(|path| check_size(&files[0].with_file_name(path)))?,
                Err(why) if why == TOO_EXPANDED => return Err(format!("{name}: {why}")),
                Err(why) => drop(input.mistake.get_or_insert(format!("{name}: {why}"))),
            }
            let words: std::collections::BTreeSet<&str> =
                text.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
            input.variables.extend(from_files.extract_if(.., |name, _| words.contains(name.as_str())));
            input.files.push((file.clone(), bytes));
        }
        input.mistake = input.mistake.take().or_else(|| input.dropped.image_mistake().map(str::to_owned));
        Ok(input)
    }

    /// Merges the variables from `env_files` and `shell` as a stack file would see them. The shell takes precedence.
    ///
    /// # Errors
    /// The name of a file that cannot be read, and the reason.
    pub fn variables(env_files: &[PathBuf], shell: &Variables) -> Result<Variables, String> {
        let mut all = Variables::new();
        for file in env_files {
            read_variables(file, shell, &mut all).map_err(|why| format!("{}: {why}", name_of(file)))?;
        }
        all.extend(shell.clone());
        Ok(all)
    }

    /// Returns the paths of the stack files, for use in messages. `-` becomes "standard input".
    pub fn paths(&self) -> Vec<String> {
        self.files.iter().map(|(file, _)| name_of(file)).collect()
    }

    /// If an error message mentions a variable from a `.env` file that the deploy did not load, returns that file's
    /// path.
    pub fn unread_file_for(&self, message: &str) -> Option<&str> {
        let mut words = message.split(|c: char| !c.is_alphanumeric() && c != '_');
        words.find_map(
            |word| if let VariableGap::Unread(file) = self.gaps.get(word)? { Some(file.as_str()) } else { None },
        )
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.files.iter().map(|(file, _)| clean(&name_of(file.file_name().map_or(file, Path::new)))).collect()
    }

    /// Passes the stack files and variables to the Docker CLI. Content that came from a pipe is first copied into the
    /// private `folder`.
    pub(super) fn give_to(&self, docker: &mut Command, folder: &Path) -> io::Result<()> {
        docker.envs(&self.variables);
        for (at, (file, bytes)) in self.files.iter().enumerate() {
            let mut path = file.clone();
            if is_standard_stream(file) || file == Path::new("/dev/stdin") {
                let mut copy = tempfile::tempfile_in(folder)?;
                copy.write_all(bytes)?;
                copy.rewind()?;
                docker.stdin(copy);
            } else if !file.is_file() {
                path = folder.join(format!("{at}.yml"));
                std::fs::write(&path, bytes)?;
            }
            docker.arg("--compose-file").arg(path);
        }
        Ok(())
    }

    /// Lists the spec values that are wholly or partly empty because a stack file variable is missing. `member` is the
    /// service's name in the stack file. `now` is the current spec, or null for a new service.
    pub(super) fn emptied(&self, member: &str, now: &Value, proposed: &Value) -> Vec<EmptiedValue> {
        let is_lost = |unset: &UnsetUse| {
            let [had, gets] = [now, proposed].map(|spec| values(spec, unset));
            let was_empty = had.iter().any(|value| unset.was_empty_in(value)) || unset.was_empty_in(&had.join(" "));
            had.iter().any(|value| !value.is_empty() && !gets.contains(value)) && !was_empty
        };
        let describe = |unset: &UnsetUse| EmptiedValue {
            variable: unset.variable.clone(),
            part: format!("{} {}", unset.key, unset.name).trim_end().to_owned(),
            is_passed_through: unset.key == "environment" && unset.name == unset.variable,
            gap: self.gaps.get(&unset.variable).cloned().unwrap_or_default(),
            is_live: is_lost(unset),
        };
        self.dropped.unset(member).map(describe).collect()
    }
}

fn read_variables(file: &Path, shell: &Variables, variables: &mut Variables) -> Result<Vec<IncompleteValue>, String> {
    read_env_file(&read_text(file, InputFileKind::EnvFile).map_err(|why| why.to_string())?, shell, variables)
}

/// Returns the values in the spec field for which the stack file uses an unset variable. Numbers are returned as text.
fn values(spec: &Value, unset: &UnsetUse) -> Vec<String> {
    let place = spec.pointer(unset.path).unwrap_or(&Value::Null);
    if !unset.name.is_empty() {
        let listed = place
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|entry| entry.as_str()?.strip_prefix(&unset.name)?.strip_prefix('='));
        return listed.chain(place[&unset.name].as_str()).map(str::to_owned).collect();
    }
    let mut found = Vec::new();
    let mut open = vec![place];
    while let Some(value) = open.pop() {
        match value {
            Value::Array(items) => open.extend(items.iter().rev()),
            Value::Object(members) => open.extend(members.values()),
            Value::String(text) => found.push(text.clone()),
            Value::Number(number) => found.push(number.to_string()),
            Value::Bool(_) | Value::Null => {}
        }
    }
    found
}
