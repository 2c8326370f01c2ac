//! The ids of services, nodes and changes. Each is a type of its own, so that neither a name nor another kind of id can stand in
//! for it. They read as text, and are stored as plain strings.

use std::borrow::Borrow;

use arcstr::ArcStr;
use derive_more::{Deref, Display};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! id_type {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Debug, Deref, Display)]
        #[deref(forward)]
        #[debug("{_0:?}")]
        pub struct $name(ArcStr);

        impl $name {
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.into())
            }
        }

        impl From<String> for $name {
            fn from(text: String) -> Self {
                Self(text.into())
            }
        }

        impl PartialEq<&str> for $name {
            fn eq(&self, text: &&str) -> bool {
                self.0 == **text
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.0)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer).map(Self::from)
            }
        }
    };
}

id_type! {
    /// The engine's id of a service. Its clones share the text: a swarm in trouble has tens of thousands of tasks.
    ServiceId
}
id_type! {
    /// The engine's id of a node. Host names are not unique.
    NodeId
}
id_type! {
    /// The id of a change in the journal, a `UUIDv7`.
    ChangeId
}

/// Returns the name by which people know a change, `shop#3`, as one word for a shell.
pub fn change_name(group: &str, number: u64) -> String {
    format!("{}#{number}", crate::text::sanitize::quoted(group))
}
