//! The `filters` parameter of list requests. An object has to match every key, and at least one value of each key.

use std::collections::BTreeMap;

use serde_json::Value;

use super::EngineCall;
use crate::world::ApiError;

/// The `filters` parameter of a request, as a list of accepted values for each key.
pub(super) struct Filters(BTreeMap<String, Vec<String>>);

impl Filters {
    /// Parses the `filters` query parameter of a request.
    ///
    /// # Errors
    /// Returns status 400 for invalid JSON, and for a key that is not in `known`.
    pub(super) fn read(call: &EngineCall, known: &[&str]) -> Result<Self, ApiError> {
        let text = call.asked.value("filters");
        if text.is_empty() {
            return Ok(Self(BTreeMap::new()));
        }
        let value: Value = serde_json::from_str(text).map_err(|error| {
            let why = super::go_error(text.as_bytes(), &error);
            ApiError::new(400, if call.engine >= 43 { "invalid filter".to_owned() } else { why })
        })?;
        let mut read = BTreeMap::new();
        for (key, values) in value.as_object().into_iter().flatten() {
            if !known.contains(&key.as_str()) {
                let word = if call.engine >= 43 { "invalid" } else { "Invalid" };
                return Err(ApiError::new(400, format!("{word} filter '{key}'")));
            }
            let values: Vec<String> = match values {
                Value::Array(items) => items.iter().filter_map(|item| item.as_str().map(str::to_owned)).collect(),
                Value::Object(items) => items.keys().cloned().collect(),
                _ => Vec::new(),
            };
            read.insert(key.clone(), values);
        }
        Ok(Self(read))
    }

    /// Returns the filter values for `key`, or an empty slice if the request has no such filter.
    pub(super) fn of(&self, key: &str) -> &[String] {
        self.0.get(key).map_or(&[], Vec::as_slice)
    }

    /// True if the request has no filter for `key`, or if `fits` accepts one of the filter's values.
    pub(super) fn any(&self, key: &str, fits: impl Fn(&str) -> bool) -> bool {
        let values = self.of(key);
        values.is_empty() || values.iter().any(|value| fits(value))
    }

    /// True if an object has every label that the filter `key` asks for, as `name` or `name=value`. `label` looks up
    /// the object's labels.
    pub(super) fn labels<'a>(&self, key: &str, label: impl Fn(&str) -> Option<&'a str>) -> bool {
        self.of(key).iter().all(|wanted| match wanted.split_once('=') {
            Some((key, value)) => label(key) == Some(value),
            None => label(wanted).is_some(),
        })
    }
}
