//! Lists the documents that commands print with `--json`, and generates their JSON Schema for the manual.

use pinnace_core::diagnosis::connections::ConnectionReport;
use pinnace_core::pinning::stack_file::Written;
use pinnace_core::report::handover::Handover;
use pinnace_core::report::usage::UsageList;
use pinnace_core::wire::{PrintedPlan, v1};
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use super::change::trust_coverage::TrustCoverage;
use super::live::show_pins::{PermanentFixReport, PinsReport};
use super::tools::config::KeyOutput;
use crate::out::JsonDocument;

macro_rules! documents {
    ($($commands:literal => $document:ty,)*) => {
        $(impl JsonDocument for $document {})*

        /// Returns the schema of all `--json` output. `anyOf` has one entry for each document, titled with its commands.
        pub fn json_schema() -> Value {
            let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
            let documents = [$({
                let mut schema = generator.subschema_for::<$document>();
                schema.insert("title".to_owned(), $commands.into());
                schema
            },)*];
            let dialect = generator.settings().meta_schema.clone();
            json!({ "$schema": dialect, "anyOf": documents.to_vec(), "$defs": generator.take_definitions(true) })
        }
    };
}

documents! {
    "`status`, `node ls`" => v1::StatusOutput,
    "`why`" => v1::WhyOutput,
    "`connections`" => ConnectionReport,
    "`top`" => UsageList,
    "`show service`" => v1::SettingsOutput<'_>,
    "`show config` and the other lists" => v1::ObjectsOutput<'_>,
    "`show config NAME` and the other kinds" => v1::NamedObjectOutput<'_>,
    "`logs`, for each line" => v1::LogLineOutput,
    "`events`, for each line" => v1::TimelineEvent,
    "`history`" => v1::HistoryOutput,
    "`report`" => Handover,
    "`record`" => v1::ExternalDeployReport,
    "`plan`, and any change with `--dry-run`" => PrintedPlan,
    "a change that has ended" => v1::ChangeOutput<'_>,
    "a change that was not started" => v1::UnstartedOutput,
    "`resume` without a choice" => v1::ResumeOffer<'_>,
    "`resume` of an update that Docker has paused, without a choice" => v1::UpdateOffer<'_>,
    "`resume` of a change that has ended" => v1::EndedChangeOutput<'_>,
    "`wait`" => v1::WaitOutput,
    "`refresh`" => v1::RefreshOutput<'_>,
    "`remove config`, `remove secret`, `remove network`" => v1::RemovedObjectsOutput<'_>,
    "`check STACK`" => v1::CheckOutput<'_, TrustCoverage>,
    "`check`" => v1::SwarmCheckOutput<'_, TrustCoverage>,
    "`check --explain`" => Vec<v1::CodeEntry>,
    "`pins STACK`" => PinsReport,
    "`pins`" => Vec<PinsReport>,
    "`pins --permanent`" => PermanentFixReport,
    "`pins --write`" => Written,
    "`releases`" => v1::ReleasesOutput,
    "`releases enable`" => v1::ReleasesEnabled,
    "`releases disable`, `releases drop`" => v1::ReleasesRemoved,
    "`journal check`, `journal repair`" => v1::JournalFaultReport,
    "`inspect`" => v1::ImageInspectOutput,
    "`inspect --tags`" => v1::TagsOutput<'_>,
    "`outdated`" => v1::OutdatedOutput<'_>,
    "`where`" => v1::WhereOutput,
    "`keep`" => v1::KeepOutput<'_>,
    "`prune`" => v1::PruneOutput<'_>,
    "`config check`" => v1::ConfigCheckOutput<'_>,
    "`config init`" => v1::ConfigInitOutput,
    "`config path`" => v1::ConfigPathsOutput,
    "`keys`" => Vec<KeyOutput>,
    "any command with several clusters" => v1::SeveralClustersOutput,
}
