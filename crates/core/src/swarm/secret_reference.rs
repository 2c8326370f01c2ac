//! The secrets and configs that a spec names, without their data.

/// The two kinds of files that a swarm hands to tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SecretKind {
    /// A file that only tasks can read.
    Secret,
    /// A file that the API also returns.
    Config,
}

impl SecretKind {
    /// Returns Docker's word, as in its commands, flags and API paths.
    pub fn word(self) -> &'static str {
        match self {
            Self::Secret => "secret",
            Self::Config => "config",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretReference {
    pub kind: SecretKind,
    /// The id, which decides: a new secret with the name of a removed one does not take its place.
    pub id: String,
    /// The name that it had when the spec was written.
    pub name: String,
    /// The file in the container, as options that follow the source in `--secret-add`: `,target=key,mode=0400`.
    pub options: String,
}
