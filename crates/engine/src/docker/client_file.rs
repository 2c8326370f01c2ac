//! Reads the connection settings in the Docker CLI's `config.json`: the current context, and custom HTTP headers.

use std::collections::BTreeMap;
use std::path::Path;

use http::{HeaderMap, HeaderName, HeaderValue};
use pinnace_core::text::sanitize::clean;
use serde::Deserialize;

use super::DockerError;
use crate::text_files::{InputFileKind, read_text};

#[derive(Default, Deserialize)]
pub(super) struct ClientFile {
    #[serde(rename = "currentContext", default)]
    current: Option<String>,
    #[serde(rename = "HttpHeaders", default)]
    headers: Option<BTreeMap<String, String>>,
}

impl ClientFile {
    /// Reads `config.json` in `folder`. A missing or empty file gives the defaults.
    pub(super) fn read(folder: Option<&Path>) -> Result<Self, DockerError> {
        let Some(path) = folder.map(|folder| folder.join("config.json")) else {
            return Ok(Self::default());
        };
        match read_text(&path, InputFileKind::Docker) {
            Ok(text) if text.trim().is_empty() => Ok(Self::default()),
            Ok(text) => serde_json::from_str(&text).map_err(|error| {
                DockerError::endpoint(
                    format!("{} is not JSON: {error}", path.display()),
                    "fix the file, or choose a Docker daemon with --host",
                )
            }),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(DockerError::endpoint(
                format!("{} cannot be read: {error}", path.display()),
                "make the file readable, or choose a Docker daemon with --host",
            )),
        }
    }

    pub(super) fn current_context(&self) -> &str {
        self.current.as_deref().filter(|name| !name.is_empty()).unwrap_or("default")
    }
}

/// Returns the custom headers to send with every request to an engine. As in the Docker CLI (`cli_options.go`),
/// `DOCKER_CUSTOM_HEADERS` replaces `HttpHeaders` in `config.json`.
///
/// # Errors
/// Fails if an entry is not a valid header. The message omits the value, which may be a secret.
pub(super) fn headers(folder: Option<&Path>, variable: Option<&str>) -> Result<HeaderMap, DockerError> {
    let (pairs, place): (Vec<(String, Option<String>)>, _) = if let Some(list) = variable {
        let pair = |field: String| match field.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
            None => (String::new(), None),
        };
        (fields(list).into_iter().map(pair).collect(), "DOCKER_CUSTOM_HEADERS")
    } else {
        // Ignore a broken file, so that `--host` or `DOCKER_HOST` still works.
        let headers = ClientFile::read(folder).ok().and_then(|file| file.headers).unwrap_or_default();
        (headers.into_iter().map(|(name, value)| (name, Some(value))).collect(), "HttpHeaders in Docker's config.json")
    };
    let header = |(at, (name, value)): (usize, (String, Option<String>))| {
        let value = value.and_then(|value| HeaderValue::from_str(&value).ok());
        let (name, mut value) = HeaderName::try_from(name.trim()).ok().zip(value).ok_or_else(|| {
            let why = clean(&format!("entry {} of {place} is not an HTTP header", at + 1));
            DockerError::endpoint(
                why,
                "give each header a name and a value; in the environment variable, write name=value,name=value",
            )
        })?;
        value.set_sensitive(true);
        Ok((name, value))
    };
    pairs.into_iter().enumerate().map(header).collect()
}

/// Splits a line of CSV into fields. A field that contains a comma is quoted, and `""` inside quotes is a literal
/// quote.
fn fields(line: &str) -> Vec<String> {
    let (mut all, mut field, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut chars = line.chars().peekable();
    while let Some(next) = chars.next() {
        match next {
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => field.push('"'),
            '"' if is_quoted || field.is_empty() => is_quoted = !is_quoted,
            ',' if !is_quoted => all.push(std::mem::take(&mut field)),
            other => field.push(other),
        }
    }
    all.push(field);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_replaces_the_headers_of_the_file() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("config.json"), "\u{feff}{\"HttpHeaders\": {\"X-Team\": \"ops\"}}").unwrap();
        let headers = |variable| headers(Some(folder.path()), variable);
        assert_eq!(headers(None).unwrap()["x-team"], "ops");
        let both = headers(Some("a=1=2,\"b=x,\"\"y\"\"\"")).unwrap();
        assert_eq!((both.len(), both["a"].as_bytes(), both["b"].as_bytes()), (2, &b"1=2"[..], &b"x,\"y\""[..]));
        let refused = headers(Some("a=1,secret")).unwrap_err().to_string();
        assert!(refused.contains("entry 2 of DOCKER_CUSTOM_HEADERS") && !refused.contains("secret"), "{refused}");
    }
}
