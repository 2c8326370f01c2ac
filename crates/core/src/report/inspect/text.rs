//! Formats the information about an image as titled sections of lines.

use std::time::Duration;

use super::{ContractVerdict, InspectionInput, MissingInfo, PlatformDetails, images, platforms};
use crate::image::failure;
use crate::image::registry::{
    BASE_DIGEST, BASE_NAME, BaseStatus, FileEntry, ImageFileKind, ImageFilesState, ImageInfo, ImageLayer,
    LayerReadProgress,
};
use crate::reference::tag::guess_mutability;
use crate::text::hint::Hint;
use crate::text::name_list::counted;
use crate::text::size::size;
use crate::text::styled::Tone;
use crate::time::{Time, age};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LabelledLine {
    /// The label in front of the text. Empty if the line has no label, or continues the previous line.
    pub key: String,
    /// The line's text, which contains no control characters.
    pub text: Hint,
    pub tone: Tone,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// The section's heading, such as `image` or `layers (linux/amd64)`.
    pub title: String,
    /// The section's content, which is never empty.
    pub lines: Vec<LabelledLine>,
}

fn line(key: impl Into<String>, text: impl Into<Hint>) -> LabelledLine {
    toned(Tone::Plain, key, text)
}

fn toned(tone: Tone, key: impl Into<String>, text: impl Into<Hint>) -> LabelledLine {
    LabelledLine { key: key.into(), text: text.into(), tone }
}

fn section(title: impl Into<String>, lines: Vec<LabelledLine>) -> Option<Section> {
    (!lines.is_empty()).then(|| Section { title: title.into(), lines })
}

impl InspectionInput<'_> {
    /// Returns all information about the image as sections, most important first. `offset` is the local time zone, in
    /// seconds east of UTC.
    ///
    /// The last section only counts the image's files. To list the files, use [`listed`] and [`file()`].
    pub fn sections(&self, now: Time, offset: i32) -> Vec<Section> {
        let contract = self.contract.map_or_default(|contract| format!("contract {}", contract.name));
        let mut all = vec![section("image", self.what(now, offset)), section(contract, self.judged())];
        if let Ok(about) = self.image_info() {
            all.push(section("platforms", self.sizes(about)));
        }
        if let Ok(about) = self.shown() {
            let on = about.platform.as_ref().map_or_default(|platform| format!(" ({platform})"));
            all.extend([
                section("config", runs(about)),
                section("labels", pairs(&about.config.labels)),
                section("annotations", pairs(&about.annotations)),
                section(format!("layers{on}"), layers(&about.layers)),
                section("history", history(about, offset)),
                section(format!("files{on}"), self.files.get(&about.manifest).map_or_default(files)),
            ]);
        }
        all.into_iter().flatten().collect()
    }

    fn what(&self, now: Time, offset: i32) -> Vec<LabelledLine> {
        let mut lines = vec![line("reference", &self.image.text)];
        match self.named() {
            Ok(named) => lines.push(line("digest", named.digest.as_str())),
            Err(lack) => {
                lines.extend(self.lack(&lack));
                return lines;
            }
        }
        lines.extend(self.signed().map(|signed| match signed {
            Ok(signer) => toned(Tone::Good, "signed by", signer),
            Err(why) => toned(Tone::Bad, "not signed", why),
        }));
        if self.image.digest.is_none() {
            let verdict = guess_mutability(self.image.tag_or_latest());
            let word = if verdict.floats() { "may get a new digest" } else { "should keep its digest" };
            lines.push(toned(Tone::Quiet, "tag", format!("{word}: {}", verdict.why())));
        }
        match self.image_info() {
            Ok(about) => lines.push(line("kind", kind(about))),
            Err(lack) => lines.extend(self.lack(&lack)),
        }
        match self.shown() {
            Ok(about) => {
                let on = about.platform.as_ref().map_or_default(|platform| format!(" for {platform}"));
                let layers = counted(about.layers.len(), "layer");
                lines.push(line("size", format!("{} in {layers}{on}", size(about.size()))));
                lines.push(match about.created() {
                    Some(at) => line("built", moment(at, now, offset)),
                    None => toned(Tone::Quiet, "built", "time not recorded"),
                });
                lines.extend(self.based(now, offset));
            }
            // The error from `image_info` was already reported above.
            Err(_) if self.image_info().is_err() => {}
            Err(lack) => lines.extend(self.lack(&lack)),
        }
        lines
    }

    /// Describes why information is missing, with a hint.
    fn lack(&self, lack: &MissingInfo) -> Vec<LabelledLine> {
        match lack {
            MissingInfo::Pending => vec![toned(Tone::Quiet, "", format!("asking {} …", self.image.host))],
            MissingInfo::Failed(why) => {
                let finding = failure(self.image, why, false);
                vec![toned(Tone::Bad, "error", finding.message), toned(Tone::Quiet, "hint", finding.hint)]
            }
            MissingInfo::OtherPlatforms(platform, made) => {
                let made: Vec<String> = made.iter().map(ToString::to_string).collect();
                let text = format!("the image is not built for {platform}, only for {}", made.join(", "));
                vec![toned(Tone::Bad, "error", text)]
            }
        }
    }

    fn based(&self, now: Time, offset: i32) -> Vec<LabelledLine> {
        match self.base() {
            BaseStatus::Pending => vec![toned(Tone::Quiet, "base", "asking …")],
            BaseStatus::Unknown { why } => vec![toned(Tone::Quiet, "base", format!("unknown: {why}"))],
            BaseStatus::UpToDate { name, digest } => {
                vec![toned(Tone::Good, "base", format!("{name}, up to date (@{})", digest.short()))]
            }
            BaseStatus::Outdated { name, since, now: newer } => {
                let since = since.map_or_default(|at| format!(" since {}", moment(at, now, offset)));
                let state = format!("{name}, out of date{since}: the tag now points to @{}", newer.short());
                let mut lines = vec![toned(Tone::Warning, "base", state)];
                if !self.shown().is_ok_and(|about| about.is_official(self.image)) {
                    lines.push(toned(Tone::Quiet, "", format!("rebuild the image on {name} to update it")));
                }
                lines
            }
        }
    }

    fn judged(&self) -> Vec<LabelledLine> {
        let Some(contract) = self.contract else { return Vec::new() };
        let mut lines = Vec::new();
        if !contract.description.is_empty() {
            lines.push(toned(Tone::Quiet, "", &contract.description));
        }
        match self.verdict() {
            None => lines.push(toned(Tone::Quiet, "", "not checked: some information is missing")),
            Some(ContractVerdict::Kept(true)) => lines.push(toned(Tone::Good, "kept", "all rules")),
            Some(ContractVerdict::Kept(false)) => {
                lines.push(toned(Tone::Warning, "kept", "all rules except those about files, which were not read"));
            }
            Some(ContractVerdict::Broken(breaches)) => {
                lines.push(toned(Tone::Bad, "broken", counted(breaches.len(), "rule")));
                for breach in breaches {
                    lines.push(toned(Tone::Bad, breach.rule, breach.message));
                    if !breach.hint.is_empty() {
                        lines.push(toned(Tone::Quiet, "", format!("hint: {}", breach.hint)));
                    }
                }
            }
        }
        let unread = self.platform_details().unwrap_or_default();
        for made in unread.iter().filter(|_| contract.wants_files()) {
            if let Some(state @ (ImageFilesState::Reading(_) | ImageFilesState::Failed(_))) =
                self.files.get(made.manifest)
            {
                let on = made.platform.map_or_default(ToString::to_string);
                lines.extend(
                    files(state)
                        .into_iter()
                        .map(|line| LabelledLine { text: format!("{on}: {}", line.text).into(), ..line }),
                );
            }
        }
        lines
    }

    /// Lists each platform with its size and digest, then the other entries of the index.
    fn sizes(&self, about: &ImageInfo) -> Vec<LabelledLine> {
        let mut lines: Vec<LabelledLine> = self.platform_details().unwrap_or_default().iter().map(one_size).collect();
        let others = about.entries.len() - images(about).count();
        if others > 0 {
            let mut kinds: Vec<&str> =
                about.entries.iter().filter(|entry| !entry.kind.is_empty()).map(|entry| entry.kind.as_str()).collect();
            kinds.sort_unstable();
            kinds.dedup();
            lines.push(toned(Tone::Quiet, "", format!("other entries: {others} ({})", kinds.join(", "))));
        }
        if lines.is_empty() {
            let made: Vec<String> = platforms(about).iter().map(ToString::to_string).collect();
            lines.push(toned(Tone::Quiet, "", format!("built for {}", made.join(", "))));
        }
        lines
    }
}

fn one_size(made: &PlatformDetails<'_>) -> LabelledLine {
    let platform = made.platform.map_or_else(|| "unknown".to_owned(), ToString::to_string);
    let name = if made.variant.is_empty() { platform } else { format!("{platform}/{}", made.variant) };
    match made.about {
        Ok(about) => line(name, format!("{:>8}  {}", size(about.size()), made.manifest)),
        Err(fact) => {
            let why = fact.failed().map_or("…".into(), |why| why.text());
            toned(Tone::Quiet, name, format!("{why:>8}  {}", made.manifest))
        }
    }
}

/// Describes the kind of manifest, such as `OCI index of 2 images`.
fn kind(about: &ImageInfo) -> String {
    let maker = if about.media_type.contains("docker") { "Docker" } else { "OCI" };
    match images(about).count() {
        0 => format!("{maker} image, no index"),
        count => format!("{maker} index of {}", counted(count, "image")),
    }
}

fn moment(at: Time, now: Time, offset: i32) -> String {
    let clock = at.clock(offset);
    let since = now.since(at);
    let ago = if since < Duration::from_secs(1) { String::new() } else { format!(", {} ago", age(since)) };
    format!("{} {}{ago}", at.date(offset), &clock[..5])
}

fn runs(about: &ImageInfo) -> Vec<LabelledLine> {
    let config = &about.config;
    let mut lines = Vec::new();
    let mut add = |key: &str, text: String| {
        if !text.is_empty() {
            lines.push(line(key, text));
        }
    };
    add("entry point", command(&config.entrypoint));
    add("command", command(&config.cmd));
    add("user", if config.user.is_empty() { "root".to_owned() } else { config.user.clone() });
    add("working dir", config.workdir.clone());
    add("ports", config.ports.join(", "));
    add("volumes", config.volumes.join(", "));
    add("health check", config.health.join(" "));
    add("stop signal", config.stop_signal.clone());
    add("variables", config.env.join(", "));
    if !about.has_command() {
        let text = "the image has no entry point or command, so a service must set one";
        lines.insert(0, toned(Tone::Warning, "command", text));
    }
    lines
}

/// Formats a command as it would be typed: words with spaces or quotes are quoted.
fn command(words: &[String]) -> String {
    let word = |word: &String| {
        let plain = !word.is_empty() && !word.contains([' ', '"', '\'']);
        if plain { word.clone() } else { format!("{word:?}") }
    };
    words.iter().map(word).collect::<Vec<_>>().join(" ")
}

fn pairs(pairs: &std::collections::BTreeMap<String, String>) -> Vec<LabelledLine> {
    // The base image has its own line in the first section.
    pairs
        .iter()
        .filter(|(key, _)| ![BASE_NAME, BASE_DIGEST].contains(&key.as_str()))
        .map(|(key, value)| line(key, value))
        .collect()
}

fn layers(layers: &[ImageLayer]) -> Vec<LabelledLine> {
    let packing = |kind: &str| {
        let known = ["gzip", "zstd"].into_iter().find(|packing| kind.ends_with(packing));
        known.unwrap_or(if kind.contains("tar") { "tar" } else { "?" }).to_owned()
    };
    let layer_line = |(nth, layer): (usize, &ImageLayer)| {
        line(
            format!("{:>2}", nth + 1),
            format!("{:>8}  {:<4}  {}", size(layer.size), packing(&layer.media_type), layer.digest),
        )
    };
    layers.iter().enumerate().map(layer_line).collect()
}

fn history(about: &ImageInfo, offset: i32) -> Vec<LabelledLine> {
    let step_line = |step: &crate::image::registry::BuildStep| {
        let when = step.created.map_or_default(|at| at.date(offset));
        let tone = if step.empty { Tone::Quiet } else { Tone::Plain };
        toned(tone, when, if step.by.is_empty() { "(not recorded)" } else { step.by.as_str() })
    };
    about.config.history.iter().map(step_line).collect()
}

fn files(files: &ImageFilesState) -> Vec<LabelledLine> {
    match files {
        ImageFilesState::Reading(LayerReadProgress { layer, layers, bytes, of }) => {
            let text = format!("reading layer {layer} of {layers}, {} of {} …", size(*bytes), size(*of));
            vec![toned(Tone::Quiet, "", text)]
        }
        ImageFilesState::Failed(why) => {
            vec![toned(Tone::Bad, "error", format!("could not read the image's files: {}", why.text()))]
        }
        ImageFilesState::Known(files) => {
            let all: u64 = files.iter().map(|file| file.size).sum();
            let count = counted(listed(files).count(), "file");
            vec![toned(Tone::Quiet, "", format!("{count}, {} unpacked", size(all)))]
        }
    }
}

/// Returns the entries to show in a file listing, which are all entries except directories.
pub fn listed(files: &[FileEntry]) -> impl Iterator<Item = &FileEntry> {
    files.iter().filter(|file| file.kind != ImageFileKind::Dir)
}

/// Formats a file as a line with its size and path. Links and special files show their kind instead of a size.
pub fn file(file: &FileEntry) -> LabelledLine {
    let key = match file.kind {
        ImageFileKind::Link => "link".to_owned(),
        ImageFileKind::Special => "special".to_owned(),
        ImageFileKind::File | ImageFileKind::Dir => size(file.size),
    };
    line(format!("{key:>8}"), &file.path)
}
