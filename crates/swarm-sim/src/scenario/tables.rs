//! Deserializes the tables of an expanded scenario. Errors name the entry and the key, because line numbers are
//! meaningless after expansion.

use std::cell::RefCell;

use serde::de::value::{MapAccessDeserializer, MapDeserializer};
use serde::de::{Deserialize as _, DeserializeOwned, Deserializer, Error as _};
use serde_json::{Map, Value};

pub(super) fn typed<T: DeserializeOwned>(table: Map<String, Value>) -> Result<T, String> {
    let place = RefCell::default();
    let members = MapDeserializer::<_, serde_json::Error>::new(noted(table, &place));
    T::deserialize(MapAccessDeserializer::new(members)).map_err(|error| format!("{}{error}", place.borrow()))
}

/// Iterates over a table's entries, and stores the current key in `place` for use in error messages.
fn noted(table: Map<String, Value>, place: &RefCell<String>) -> impl Iterator<Item = (String, Value)> {
    let mut members = table.into_iter();
    std::iter::from_fn(move || {
        let member = members.next();
        place.replace(member.as_ref().map_or_default(|(key, _)| format!("{key}: ")));
        member
    })
}

/// Deserializes an array of tables. An error includes the number of the invalid entry.
pub(super) fn each<'de, D: Deserializer<'de>, T: DeserializeOwned>(source: D) -> Result<Vec<T>, D::Error> {
    let mut all = Vec::new();
    for table in Vec::deserialize(source)? {
        all.push(typed(table).map_err(|error| D::Error::custom(format!("entry {}: {error}", all.len() + 1)))?);
    }
    Ok(all)
}
