//! The JSON Schemas of the types that are written as plain strings.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::swarm::id::{NodeId, ServiceId};
use crate::swarm::{ChangeId, GroupKey};
use crate::time::Time;

macro_rules! strings {
    ($($name:ident: $description:literal,)*) => {$(
        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string", "description": $description })
            }
        }
    )*};
}

strings! {
    ChangeId: "The id of a change in the journal.",
    GroupKey: "A group of services: `stack/NAME`, `database/ID` or `service/NAME`.",
    NodeId: "Docker's id of a node.",
    ServiceId: "Docker's id of a service.",
    Time: "A time in RFC 3339 format, in UTC.",
}
