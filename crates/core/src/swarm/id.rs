//! The ids of services, nodes and changes.
//!
//! Each kind has its own type, so that a name or another kind of id cannot be passed by mistake. Ids dereference to
//! `str`, and are stored as plain strings.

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
    /// Docker's id of a service. Clones share one string, because a failing swarm can have tens of thousands of tasks.
    ServiceId
}
id_type! {
    /// Docker's id of a node. Unlike a host name, the id is unique.
    NodeId
}
id_type! {
    /// The id of a change in the journal, a `UUIDv7`.
    ChangeId
}

/// Returns the display name of a change, such as `shop#3`. The group's name is quoted for a shell if necessary.
pub fn change_name(group: &str, number: u64) -> String {
    format!("{}#{number}", crate::text::sanitize::quoted(group))
}
