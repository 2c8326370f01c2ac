//! Completes the proposal of a release or a hotfix with logins, of which the engine gives nobody a copy.

use pinnace_core::plan::{Proposal, ReleaseChoice, ServiceFate};
use pinnace_core::reference::ImageRef;
use pinnace_core::text::command::Command;

use crate::cluster::Cluster;
use crate::docker::NotRestorable;
use pinnace_core::image::registry::LookupError;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::Hotfix;
use pinnace_core::text::problem::Problem;

impl Cluster {
    /// Gives the service of a hotfix the operator's login, if the edits ask for that.
    ///
    /// # Errors
    /// If there is none for its registry, or the registry refuses it.
    pub async fn add_logins(&self, proposal: &mut Proposal, edits: &[Hotfix]) -> Result<(), Problem> {
        if !edits.contains(&Hotfix::SendLogin) {
            return Ok(());
        }
        for proposed in &mut proposal.services {
            let image = ImageRef::parse(proposed.after.image())
                .map_err(|why| Problem::new(format!("cannot determine the image's registry: {why}"), ""))?;
            let missing = || {
                Problem::new(
                    format!("you have no registry credentials for {}", image.host),
                    "run " + Command::Login(image.host.clone()),
                )
            };
            let login = self.credentials().header(&image).await.map_err(|error| {
                let why = LookupError::from(error);
                Problem::new(why.text(), why.hint(&image.host))
            })?;
            let login = login.ok_or_else(missing)?;

            let mut facts = Facts::default();
            let wants = |facts: &Facts| {
                let is_open = !facts.image(&image.text).answered();
                is_open.then(|| FactQuery::Image(image.text.clone())).into_iter().collect()
            };
            self.learn_all(&mut facts, wants).await;
            if let Some(why) = facts.image(&image.text).failed().filter(|why| why.concerns_login()) {
                return Err(Problem::new(why.sentence(&image.host, "such image"), why.hint(&image.host)));
            }
            self.docker.propose_login(&proposed.after.name, login);
            proposed.has_login = true;
        }
        Ok(())
    }

    /// Proposes the specs of a release. A service that comes back, or returns to another registry, gets the operator's login unless
    /// its image is known to be public.
    pub async fn propose_release(&self, choice: &ReleaseChoice) -> Result<Proposal, NotRestorable> {
        let mut proposal = Box::pin(self.docker.propose_release(choice)).await?;
        for proposed in &mut proposal.services {
            let Ok(image) = ImageRef::parse(proposed.after.image()) else { continue };
            let keeps_login = match &proposed.fate {
                ServiceFate::Created(_) => false,
                ServiceFate::Unchanged => true,
                ServiceFate::Changed { before, .. } => {
                    ImageRef::parse(before.image()).is_ok_and(|now| now.host == image.host)
                }
            };
            if keeps_login {
                continue;
            }
            let answer =
                tokio::time::timeout(crate::fact_lookup::ENGINE_LOOKUP_TIMEOUT, self.without_credentials(&image))
                    .await
                    .ok();
            if answer.as_ref().is_some_and(|answer| answer.known().is_some()) {
                continue;
            }
            if let Ok(Some(login)) = self.credentials().header(&image).await {
                self.docker.propose_login(&proposed.after.name, login);
                proposed.has_login = true;
            } else if let Some(why) = answer.as_ref().and_then(|answer| answer.failed())
                && why.concerns_login()
                // Without a digest it may have been built on the nodes, and Docker Hub denies what it does not have.
                && image.digest.is_some()
                && let Some(release) = &mut proposal.release
            {
                release.without_login.push(proposed.after.name.clone());
            }
        }
        Ok(proposal)
    }
}
