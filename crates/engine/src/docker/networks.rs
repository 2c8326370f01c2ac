//! The read call for networks.

use serde_json::{Value, from_slice};

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::json_decoder;
use pinnace_core::world::Observation;

impl Docker {
    /// Reads the name of a network, by its id; a network that no longer exists has none.
    ///
    /// # Errors
    /// A fault if the engine does not answer.
    pub(crate) async fn observe_network(&self, id: &str) -> Result<Observation, DockerError> {
        let what = "reading a network";
        let name = match self.get_bytes(what, &format!("/networks/{}", encoded(id))).await {
            Ok(body) => {
                let network: Value = from_slice(&body).map_err(|error| DockerError::bad(what, error))?;
                Some(json_decoder::text(&network, "/Name")).filter(|name| !name.is_empty())
            }
            Err(error) if error.is_not_found() => None,
            Err(error) => return Err(error),
        };
        Ok(Observation::Network { id: id.to_owned(), name })
    }
}
