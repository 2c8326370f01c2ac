//! Converts the inspection of an image to the `--json` output of `pinnace inspect`.

use crate::image::registry::{BaseStatus, ImageFilesState};
use crate::report::inspect::{ContractVerdict, InspectionInput, MissingInfo};
use crate::wire::v1;

impl InspectionInput<'_> {
    /// Builds the output of `pinnace inspect --json`. If `files` is true, the output includes the image's files,
    /// provided that they were read.
    pub fn wire(&self, files: bool) -> Result<v1::ImageInspectOutput, MissingInfo> {
        let (named, index, about) = (self.named()?, self.image_info()?, self.shown()?);
        let platforms = self.platform_details()?.into_iter().map(|made| v1::InspectPlatformImage {
            platform: made.platform.cloned(),
            variant: made.variant.to_owned(),
            digest: made.manifest.clone(),
            size: made.about.ok().map(crate::image::registry::ImageInfo::size),
        });
        let contract = self.contract.map(|contract| {
            let (kept, violations) = match self.verdict() {
                Some(ContractVerdict::Kept(true)) => (Some(true), Vec::new()),
                Some(ContractVerdict::Broken(violations)) => (Some(false), violations),
                Some(ContractVerdict::Kept(false)) | None => (None, Vec::new()),
            };
            v1::InspectContractResult { name: contract.name.clone(), kept, violations }
        });
        let known_files = self.files.get(&about.manifest).and_then(ImageFilesState::known);
        Ok(v1::ImageInspectOutput {
            image: self.image.text.clone(),
            digest: named.digest.clone(),
            media_type: index.media_type.clone(),
            platforms: platforms.collect(),
            others: index.entries.iter().map(|entry| entry.kind.clone()).filter(|kind| !kind.is_empty()).collect(),
            platform: about.platform.clone(),
            created: about.created(),
            annotations: about.annotations.clone(),
            layers: about.layers.clone(),
            config: about.config.clone(),
            base: base(self.base()),
            signature: self
                .signed()
                .map(|signed| v1::InspectSignature { signer: signed.clone().ok(), why: signed.err() }),
            contract,
            files: if files { known_files.map(<[_]>::to_vec) } else { None },
        })
    }
}

fn base(base: BaseStatus) -> v1::InspectBase {
    let unknown =
        |why: String| v1::InspectBase { state: "unknown".to_owned(), why: Some(why), ..v1::InspectBase::default() };
    let with_state = |state: &str, name, digest, since| v1::InspectBase {
        state: state.to_owned(),
        name: Some(name),
        digest: Some(digest),
        since,
        why: None,
    };
    match base {
        BaseStatus::UpToDate { name, digest } => with_state("up-to-date", name, digest, None),
        BaseStatus::Outdated { name, since, now } => with_state("outdated", name, now, since),
        BaseStatus::Unknown { why } => unknown(why),
        BaseStatus::Pending => unknown("not known yet".to_owned()),
    }
}
