//! Compatibility of the journal: the files in `tests/compatibility/journal/` never change and must always be readable.

use std::collections::BTreeMap;

use pinnace_core::change::{
    ChangeEvent, ChangeRecord, ChangeRisk, ChangeState, OnFailure, OpenQuestion, Progress, Question,
};
use pinnace_core::journal::local_log::{self, TicketPresence, fold};
use pinnace_core::journal::{
    ChangeTicket, JournalEntryContent, StoredConfig, UpdateIntent, configs_to_prune, sightings, ticket_name,
};
use pinnace_core::plan::{Direction, NodeAction, PlanKind, StepState, identity};
use pinnace_core::swarm::GroupKey;
use pinnace_engine::journal::LocalLog;
use serde_json::Value;

const RECORD: &str = include_str!("../../compatibility/journal/v1/record.json");
const TICKET: &str = include_str!("../../compatibility/journal/v1/slot.json");
const NEWER: &str = include_str!("../../compatibility/journal/v1/newer.json");
const SEEN: &str = include_str!("../../compatibility/journal/v1/seen.json");
const DRAIN: &str = include_str!("../../compatibility/journal/v2/drain.json");
const REMOVAL: &str = include_str!("../../compatibility/journal/v2/removal.json");
const REVISION: &str = include_str!("../../compatibility/journal/v3/revision.json");
const PATRONI: &str = include_str!("../../compatibility/journal/v3/patroni.json");
const DELEGATED: &str = include_str!("../../compatibility/journal/v3/control-plane.json");
const PACED: &str = include_str!("../../compatibility/journal/v3/slot.json");
const CANARY: &str = include_str!("../../compatibility/journal/v3/canary.json");
const HELD: &str = include_str!("../../compatibility/journal/v3/held.json");
const GATED: &str = include_str!("../../compatibility/journal/v4/record.json");
const ASKING: &str = include_str!("../../compatibility/journal/v4/slot.json");
const LABELLED: &str = include_str!("../../compatibility/journal/v4/labelled.json");
const STARTED: &str = include_str!("../../compatibility/journal/v4/start.json");
const LOG: &str = include_str!("../../compatibility/journal/v1/log.jsonl");

struct Config {
    name: String,
    labels: BTreeMap<String, String>,
    data: Value,
}

fn config(text: &str) -> Config {
    let value: Value = serde_json::from_str(text).unwrap();
    Config {
        name: value["name"].as_str().unwrap().to_owned(),
        labels: serde_json::from_value(value["labels"].clone()).unwrap(),
        data: value["data"].clone(),
    }
}

fn ticket(text: &str) -> ChangeTicket {
    let Config { name, labels, .. } = config(text);
    ChangeTicket::read("id", 8900, None, &name, &labels).unwrap()
}

fn is_newer(record: &ChangeRecord) -> bool {
    ticket(TICKET).resumable_policy(record).is_none()
}

fn storefront() -> GroupKey {
    GroupKey::parse("database/storefront").unwrap()
}

/// Returns true if `read` contains everything in `written`. A step's kind may have lost its prefix.
fn keeps(written: &Value, read: &Value) -> bool {
    match (written, read) {
        (Value::Object(written), Value::Object(read)) => {
            written.iter().all(|(key, value)| read.get(key).is_some_and(|read| keeps(value, read)))
        }
        (Value::Array(written), Value::Array(read)) => {
            written.len() == read.len() && written.iter().zip(read).all(|(written, read)| keeps(written, read))
        }
        (Value::String(old), Value::String(new)) if old != new => {
            [format!("patroni-{new}"), format!("careful-{new}"), format!("{new}-image")].contains(old)
        }
        _ => written == read,
    }
}

#[test]
fn a_record() {
    let mut written = config(RECORD);
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert_eq!((record.plan.group.clone(), record.plan.parent, record.plan.kind), (storefront(), 6, PlanKind::Pin));
    assert_eq!(record.plan.steps[0].edits()[1].before, None);
    let read = serde_json::to_value(&record).unwrap();
    // The sample has a key that no version wrote, which must not get in the way.
    written.data["plan"]
        .as_object_mut()
        .unwrap()
        .retain(|_, value| *value != serde_json::json!(["of a later version"]));
    assert!(keeps(&written.data, &read), "{read:#}");
}

#[test]
fn records_of_changed_nodes() {
    for (text, action, nodes) in [(DRAIN, NodeAction::Drain, 1), (REMOVAL, NodeAction::Remove, 2)] {
        let written = config(text);
        let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
        assert_eq!((record.v, record.plan.kind, record.plan.group.clone()), (2, PlanKind::Nodes, GroupKey::nodes()));
        let actions: Vec<_> = record.plan.active().map(|(_, unit)| unit.node_action()).collect();
        assert_eq!(actions, vec![Some(action); nodes]);
        let read = serde_json::to_value(&record).unwrap();
        assert!(keeps(&written.data, &read), "{read:#}");
    }
}

#[test]
fn a_record_of_a_revision() {
    let written = config(REVISION);
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    let parts = record.plan.steps[0].image().unwrap().restored_parts();
    assert_eq!((record.v, parts.as_deref()), (3, Some("environment DB_URL · secret db_pw_v3 → v2")));
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()));
}

#[test]
fn records_about_databases() {
    for (text, prelude) in [(PATRONI, "switch over from pg-2 to a replica"), (DELEGATED, "control plane's spec: ")] {
        let written = config(text);
        let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
        assert!(record.plan.prelude(2).concat().starts_with(prelude) && !is_newer(&record));
        assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()));
    }
}

#[test]
fn a_ticket_with_a_temporary_policy() {
    let ticket = ticket(PACED);
    let [policy] = &ticket.labels.policies()[..] else { panic!("{ticket:?}") };
    assert_eq!(policy.own.as_ref().unwrap()["Delay"], 20_000_000_000_u64);
    assert_eq!(ticket.labels.write(ticket.v, &ticket.group_hash, &ticket.change), config(PACED).labels);
}

#[test]
fn a_held_canary() {
    let written = config(CANARY);
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(record.plan.prelude(0).concat().contains("canary: 1 of 3 tasks first") && !is_newer(&record));
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()));
    let ticket = ticket(HELD);
    assert_eq!((ticket.held_unit(), ticket.is_described_by(&record)), (Some(0), true));
    assert_eq!(ticket.labels.write(ticket.v, &ticket.group_hash, &ticket.change), config(HELD).labels);
}

#[test]
fn format_4_lists_gates_and_policy() {
    let written = config(GATED);
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()));
    let step = &record.plan.steps[0];
    assert!(step.pull().is_some() && step.canary().is_some());
    let ticket = ticket(ASKING);
    assert_eq!(ticket.resumable_policy(&record).unwrap().on_failure, Some(OnFailure::Stop));
    assert_eq!((ticket.v, ticket.held_unit()), (4, Some(0)));
    assert_eq!(ticket.labels.write(ticket.v, &ticket.group_hash, &ticket.change), config(ASKING).labels);
}

#[test]
fn format_4_has_the_gates_of_clusters() {
    let read = |text| {
        let written = config(text);
        let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
        assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
        record.plan
    };
    let labelled = read(LABELLED);
    assert_eq!(
        (labelled.steps[0].gates.len(), labelled.steps[0].labelled_members().next().unwrap().cluster.len()),
        (2, 3)
    );
    assert!(read(STARTED).prelude(1).concat().contains("is the primary again"));
}

#[test]
fn the_labels_of_a_node_keep_their_keys_and_their_id() {
    let written = config(include_str!("../../compatibility/journal/v5/node-labels.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (5, record.plan.id.clone()));
    assert_eq!(record.plan.steps[0].command(), "docker node update --label-add gpu=yes --label-rm web node-2");
}

#[test]
fn every_earlier_plan_is_written_with_gates_and_keeps_its_id() {
    for sample in [RECORD, DRAIN, REVISION, PATRONI, DELEGATED, CANARY] {
        let old: ChangeRecord = serde_json::from_value(config(sample).data).unwrap();
        let stored = serde_json::to_value(&old).unwrap();
        assert!(stored["plan"]["units"][0]["gates"].is_array(), "{stored}");
        let new: ChangeRecord = serde_json::from_value(stored).unwrap();
        assert_eq!((identity(&new.plan), &new), (identity(&old.plan), &old));
    }
}

#[test]
fn a_question_counts_in_any_words() {
    let mut ticket = ticket(HELD);
    ticket.labels.set_question(Some(OpenQuestion::new(Question::Held { unit: 0 }, None, "other words")), String::new());
    assert_eq!(ticket.held_unit(), Some(0));
}

#[test]
fn the_sentences_of_earlier_releases_are_read_as_concerns() {
    let record: ChangeRecord = serde_json::from_value(config(PATRONI).data).unwrap();
    let mut labels = ticket(TICKET).labels;
    labels.units = vec![StepState::Done, StepState::Untouched, StepState::Untouched];
    for (sentence, concern) in [
        ("change 0199 of swarm/nodes by ann is not finished (running)", Some(ChangeRisk::OtherChange("0199".into()))),
        ("node-2 no longer runs tasks of web: it is down", Some(ChangeRisk::AbsentHost("node-2".into()))),
        ("Patroni cannot be reached (authorization denied by plu", Some(ChangeRisk::WithoutPatroni(1))),
        ("web failed", None),
    ] {
        labels.summary = format!("waits for an answer: {sentence}");
        assert_eq!(labels.halt(&record.plan).and_then(|open| open.concern), concern);
    }
}

#[test]
fn a_ticket() {
    let written = config(TICKET);
    let ticket = ticket(TICKET);
    assert_eq!((ticket.seq, ticket.v, ticket.is_foreign(), ticket.is_unbegun()), (7, 1, false, false));
    assert_eq!(ticket_name(&storefront(), 7), written.name);
    assert_eq!((ticket.labels.state, ticket.labels.units.clone()), (ChangeState::Running, vec![StepState::Updating]));
    assert_eq!(ticket.labels.post, Some(UpdateIntent { unit: 0, index: 8812, direction: Direction::Forward }));
    assert_eq!(
        ticket.labels.write(ticket.v, &ticket.group_hash, &ticket.change),
        written.labels,
        "every label is written back"
    );
}

#[test]
fn a_log() {
    let events: Vec<ChangeEvent> = LOG.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let mut progress = Progress::new(1);
    for event in &events {
        progress.apply(event);
    }
    assert_eq!(progress.letters(), [StepState::RolledBack]);
    assert_eq!(progress.ended.map(|(state, _)| state), Some(ChangeState::RolledBackByUser));
}

#[test]
fn what_was_seen() {
    let written = config(SEEN);
    let record: ChangeRecord = serde_json::from_value(written.data).unwrap();
    let [one] = &sightings(&record)[..] else { panic!("one service") };
    assert_eq!((one.member.as_str(), one.by.as_str(), one.digest.as_ref()), ("n1", "cron on host-1", None));
    assert_eq!(one.editable_fields.image, "ghcr.io/pgedge/pgedge-postgres:18.3-spock5.0.6-standard-1");
}

#[tokio::test]
async fn a_machines_notes() {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("swarm.jsonl"), include_str!("../../compatibility/journal/v1/disk.jsonl")).unwrap();
    let loaded = LocalLog::new(home.path(), "swarm", true).load().await.unwrap();
    assert_eq!((loaded.events.len(), loaded.warnings), (8, vec![]));
    assert_eq!(local_log::sightings(&loaded.events)[&storefront()].len(), 1);
    let changes = fold(loaded.events);
    let [change] = changes.values().collect::<Vec<_>>()[..] else { panic!("one change") };
    assert_eq!(
        (change.claimed.as_ref().map(|(seq, _)| *seq), change.ended),
        (Some(7), Some(ChangeState::RolledBackByUser))
    );
    assert_eq!(
        (change.standing(None), change.events.len()),
        (TicketPresence::HereOnly, 7),
        "with one of a later version"
    );
}

#[test]
fn what_a_newer_pinnace_made_is_shown_and_left_alone() {
    let ticket = ticket(NEWER);
    assert!(ticket.is_foreign() && ticket.group() == Some(storefront()));
    let stored = |seq: u64, text: &str| {
        let Config { name, labels, data } = config(text);
        let name = format!("{}.{seq}", name.rsplit_once('.').unwrap().0);
        StoredConfig::read(&format!("{seq}"), 1, None, &name, &labels, data.to_string().as_bytes()).unwrap()
    };
    let mut done: Value = serde_json::from_str(TICKET).unwrap();
    done["labels"]["pinnace.state"] = "done".into();
    let done = done.to_string();
    let all: Vec<StoredConfig> = (1..=80).map(|seq| stored(seq, if seq == 3 { NEWER } else { &done })).collect();
    assert!(matches!(&all[2].part, JournalEntryContent::ChangeTicket(ticket) if ticket.is_foreign()));
    let gone = configs_to_prune(&all).concat();
    assert!(gone.len() == 30 && !gone.contains(&"3".to_owned()), "{gone:?}");
}

#[test]
fn a_deploy_keeps_its_keys_and_its_id() {
    let written = config(include_str!("../../compatibility/journal/v5/deploy.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (5, record.plan.id.clone()));
    assert_eq!(record.plan.title(), "Deploy stack.yml to mall: 2 changed, 1 new, 1 removed");
}

#[test]
fn a_rebuilt_image_keeps_the_ids_of_both_builds() {
    let written = config(include_str!("../../compatibility/journal/v7/rebuilt.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (7, record.plan.id.clone()));
    let step = record.plan.steps[0].image().unwrap();
    assert!(step.replaced_id().is_some_and(|id| id.starts_with("sha256:") && id != step.to.image));
}

#[test]
fn a_deploy_with_a_job_keeps_what_it_expects() {
    let written = config(include_str!("../../compatibility/journal/v6/deploy.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (6, record.plan.id.clone()));
    let steps = &record.plan.steps;
    assert!(steps[0].is_job() && steps[1].settles() && steps[3].watches_client() && !steps[4].settles());
}

#[test]
fn a_deploy_keeps_its_site_its_early_removal_and_the_host_of_its_probe() {
    let written = config(include_str!("../../compatibility/journal/v8/verified.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (8, record.plan.id.clone()));
    let steps = &record.plan.steps;
    assert!(steps[0].rolls_out() && steps[2].verifies());
    assert_eq!(steps[1].probe().unwrap().host.as_deref(), Some("site.example"));
}

#[test]
fn a_finished_update_keeps_its_step() {
    let written = config(include_str!("../../compatibility/journal/v9/finished.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (9, record.plan.id.clone()));
    assert!(matches!(record.plan.steps[0].object(), Some(pinnace_core::plan::ObjectStep::Finish { .. })));
}

#[test]
fn an_instance_of_pgedge_keeps_its_gates() {
    use pinnace_core::plan::PlannedGate::{Cancel, Patroni, Replication};
    let written = config(include_str!("../../compatibility/journal/v10/db-node.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (10, record.plan.id.clone()));
    let [Cancel(task), Patroni(member), Replication(rule)] = &record.plan.steps[0].gates[..] else { panic!() };
    assert_eq!((task.database.as_str(), member.db_node(), rule.subscriptions.len()), ("shop", Some("n1"), 2));
}

#[test]
fn an_update_keeps_the_node_that_it_stays_on() {
    let written = config(include_str!("../../compatibility/journal/v12/stay.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (12, record.plan.id.clone()));
    assert_eq!(record.plan.steps[0].stay().unwrap().host, "node-2");
}

#[test]
fn an_update_keeps_its_backup_and_its_versions() {
    let written = config(include_str!("../../compatibility/journal/v11/backup.json"));
    let record: ChangeRecord = serde_json::from_value(written.data.clone()).unwrap();
    assert!(keeps(&written.data, &serde_json::to_value(&record).unwrap()) && !is_newer(&record));
    assert_eq!((record.v, identity(&record.plan)), (11, record.plan.id.clone()));
    let step = &record.plan.steps[0];
    assert_eq!(step.backup().unwrap().timeout_seconds, 600);
    assert_eq!(step.image().unwrap().versions.as_ref().unwrap().ends(), Some(("7.2.5", "7.2.6")));
}
