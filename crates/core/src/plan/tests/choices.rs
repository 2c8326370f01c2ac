//! Tests of the operator's options (order, credentials, start-first) and of redeploys.

use super::*;
use crate::finding::Code;
use crate::pins;
use crate::plan::CredentialOrigin;
use crate::plan::options::{CredentialPolicy, UpdateOrderOption};

fn planned(world: &World, facts: &Facts, goal: &Goal, manner: &PlanOptions) -> Plan {
    super::super::plan(goal, manner, world, facts, sample::NOW).plan
}

fn names(plan: &Plan) -> Vec<&str> {
    plan.units.iter().map(|unit| unit.service.as_str()).collect()
}

fn labelled(world: &mut World, service: &str, role: &str) {
    let mut service = world.services[service].clone();
    service.labels.insert("pinnace.role".into(), role.into());
    world.apply(Observation::SomeServices(vec![service]), sample::NOW);
}

#[test]
fn a_database_goes_one_instance_after_another_known_replicas_first() {
    let (mut world, facts) = (world(), facts(&[("r.io/pg:2", "2")]));
    let goal = pin("image = \"r.io/pg:2\"\n");
    let plain = PlanOptions::default();
    let unknown = planned(&world, &facts, &goal, &plain);
    assert_eq!(names(&unknown), ["pg-n1-a", "pg-n1-b", "pg-n2-c"]);
    assert!(codes(&unknown).contains(&"roles-unknown"));
    labelled(&mut world, "pg-n1-a-id", "primary");
    labelled(&mut world, "pg-n1-b-id", "replica");
    labelled(&mut world, "pg-n2-c-id", "primary");
    let known = planned(&world, &facts, &goal, &plain);
    assert_eq!(names(&known), ["pg-n1-b", "pg-n1-a", "pg-n2-c"]);
    assert!(!codes(&known).contains(&"roles-unknown"));
    let order = vec!["pg-n2-c-id".to_owned()];
    let chosen = planned(&world, &facts, &goal, &PlanOptions { order, ..plain });
    assert_eq!(names(&chosen), ["pg-n2-c", "pg-n1-b", "pg-n1-a"]);
    assert_ne!(chosen.id, known.id, "another order is another plan");
}

#[test]
fn the_way_back_from_an_update_that_found_no_room_is_open() {
    let (mut world, facts) = (world(), facts(&[(OLD, "1")]));
    let mut service = world.services["pg-n2-c-id"].clone();
    (service.policy.start_first, service.needs.max_per_node) = (true, 1);
    let runs = sample::task("runs", &service, "c", TaskState::Running, 3600);
    service.previous = Some(service.places.clone());
    service.places.image = "r.io/pg:bad".into();
    let waits = Task { node: None, ..sample::task("waits", &service, "c", TaskState::Pending, 60) };
    let id = service.id.clone();
    world.apply(Observation::SomeServices(vec![service]), sample::NOW);
    world.apply(Observation::Tasks { service: id, tasks: vec![runs, waits] }, sample::NOW);
    let plan = planned(&world, &facts, &back(Scope::Service("pg-n2-c".into())), &PlanOptions::default());
    assert_eq!(actions(&plan), [("pg-n2-c", UnitAction::Rollback)], "{:?}", plan.findings);
}

#[test]
fn credentials_are_kept_but_for_a_new_registry() {
    let world = world();
    let mut facts = facts(&[("r.io/pg:2", "2"), ("new.io/pg:2", "2")]);
    facts.take(login("r.io", true));
    facts.take(login("new.io", true));
    let with = |facts: &Facts, image: &str, sending| {
        let manner = PlanOptions { sending, ..PlanOptions::default() };
        let goal = pin(&format!("[node.n2]\nimage = \"{image}\"\n"));
        let plan = planned(&world, facts, &goal, &manner);
        (plan.units[0].credentials, plan.units[0].notes.join("; "), plan.id)
    };
    let (kept, told, kept_id) = with(&facts, "r.io/pg:2", CredentialPolicy::Auto);
    assert_eq!(kept, CredentialOrigin::Stored);
    assert!(told.contains("any that the service has; yours for r.io can be sent"), "{told}");
    let (sent, told, sent_id) = with(&facts, "r.io/pg:2", CredentialPolicy::Operator);
    assert_eq!(sent, CredentialOrigin::Operator);
    assert!(told.contains("yours for r.io replace any"), "{told}");
    assert_ne!(kept_id, sent_id);
    assert_eq!(with(&facts, "new.io/pg:2", CredentialPolicy::Auto).0, CredentialOrigin::Operator, "a new registry");
    assert_eq!(with(&facts, "new.io/pg:2", CredentialPolicy::Stored).0, CredentialOrigin::Stored);
    facts.take(login("new.io", false));
    let (none, told, _) = with(&facts, "new.io/pg:2", CredentialPolicy::Operator);
    assert_eq!(none, CredentialOrigin::Stored);
    assert!(told.contains("you have none for new.io"), "{told}");
}

#[test]
fn a_way_back_never_needs_the_operators() {
    let mut world = world();
    let facts = facts(&[(OLD, "1")]);
    let mut service = world.services["pg-n2-c-id"].clone();
    service.previous = Some(crate::swarm::EditableFields { update: None, ..service.places.clone() });
    service.places.image = "new.io/pg:2".into();
    world.apply(Observation::SomeServices(vec![service.clone()]), sample::NOW);
    let ran = sample::task("old", &sample::service("pg-n2-c", OLD), "c", crate::swarm::TaskState::Shutdown, 500);
    world.apply(Observation::Tasks { service: service.id.clone(), tasks: vec![ran] }, sample::NOW);
    let goal = back(Scope::Service(service.name));
    let draft = super::plan(&goal, &world, &facts, sample::NOW);
    assert!(draft.wants.is_empty(), "not even whether there are any: {:?}", draft.wants);
    assert_eq!(draft.plan.units[0].credentials, CredentialOrigin::Previous);
}

#[test]
fn start_first_is_an_edit_like_any_other() {
    let mut world = world();
    let instance = world.services["pg-n2-c-id"].clone();
    let mut helper = instance.clone();
    helper.labels.insert(crate::swarm::COMPONENT.into(), "service".into());
    world.apply(Observation::SomeServices(vec![helper]), sample::NOW);
    let facts = facts(&[("r.io/pg:2", "2"), (OLD, "1")]);
    let manner = PlanOptions { replacing: UpdateOrderOption::StartFirst, ..PlanOptions::default() };
    let goal = pin("[service.pg-n2-c]\nimage = \"r.io/pg:2\"\n");
    let plan = planned(&world, &facts, &goal, &manner);
    let edit = plan.units[0].edits.iter().find(|edit| edit.path == "/UpdateConfig").unwrap();
    assert_eq!((edit.before.as_ref(), &edit.after.as_ref().unwrap()["Order"]), (None, &"start-first".into()));
    assert!(plan.units[0].notes.iter().any(|note| note.contains("stays in its update policy")));
    // The engine stores the edited policy; a rollback restores the earlier one, even if there was none.
    carry_out(&mut world, &plan, ChangeState::Done, "d");
    let mut service = world.services["pg-n2-c-id"].clone();
    service.places.update.as_mut().unwrap().value.clone_from(&edit.after);
    service.policy.start_first = true;
    world.apply(Observation::SomeServices(vec![service.clone()]), sample::NOW);
    let back = planned(&world, &facts, &back(Scope::Group), &PlanOptions::default());
    let undone = back.units[0].edits.iter().find(|edit| edit.path == "/UpdateConfig").unwrap();
    assert_eq!((undone.before.as_ref(), undone.after.as_ref()), (edit.after.as_ref(), None));
    // If two tasks would clash, start-first is not used, and a note says so.
    service.places = sample::places(OLD);
    (service.exclusive, service.policy.start_first) = (true, false);
    for service in [service, instance] {
        let mut world = super::world();
        world.apply(Observation::SomeServices(vec![service]), sample::NOW);
        let plan = planned(&world, &facts, &goal, &manner);
        assert!(plan.units[0].edits.iter().all(|edit| edit.path != "/UpdateConfig"));
        assert!(plan.units[0].notes.iter().any(|note| note.contains("stays stop-first")));
    }
}

fn again(scope: Scope, by: RedeployImage) -> Goal {
    Goal::Redeploy { group: group(), scope, by }
}

#[test]
fn tasks_start_anew_by_the_same_digest_or_the_tags_new_one() {
    let mut world = world();
    let mut service = world.services["pg-n2-c-id"].clone();
    let pinned = format!("{OLD}@{}", digest("1"));
    service.places.image.clone_from(&pinned);
    world.apply(Observation::SomeServices(vec![service]), sample::NOW);
    let facts = facts(&[(&pinned, "1"), (OLD, "2")]);
    let one = || Scope::Service("pg-n2-c".into());
    let same = planned(&world, &facts, &again(one(), RedeployImage::Same), &PlanOptions::default());
    let unit = &same.units[0];
    assert_eq!((unit.action, &unit.to.image), (UnitAction::Update, &pinned), "the digest stays");
    assert_eq!(unit.edits.len(), 1);
    assert_eq!((unit.edits[0].path.as_str(), &unit.edits[0].after), ("/TaskTemplate/ForceUpdate", &Some(1.into())));
    assert_eq!((unit.effect.restarts, same.changes_pins()), (1, false));
    let newest = planned(&world, &facts, &again(one(), RedeployImage::Tag), &PlanOptions::default());
    assert_eq!(newest.units[0].to.digest, Some(digest("2")), "{:?}", newest.units[0].reasons);
    assert_eq!(newest.units[0].action, UnitAction::Update);
    // A bare tag is pinned to the digest that it names now, because its tasks restart anyway.
    let bare =
        planned(&world, &facts, &again(Scope::Service("pg-n1-a".into()), RedeployImage::Same), &PlanOptions::default());
    assert_eq!(bare.units[0].to.digest, Some(digest("2")));
}

#[test]
fn a_redeploy_to_another_digest_takes_the_pin_along() {
    let mut world = world();
    let pinned = format!("{OLD}@{}", digest("1"));
    let facts = facts(&[(&pinned, "1"), (OLD, "2")]);
    let goal = pin(&format!("[node.n2]\nimage = \"{pinned}\"\n"));
    let plan = planned(&world, &facts, &goal, &PlanOptions::default());
    carry_out(&mut world, &plan, ChangeState::Done, "d");
    let newest =
        planned(&world, &facts, &again(Scope::Member("n2".into()), RedeployImage::Tag), &PlanOptions::default());
    let doc = pins::read(newest.pins_after.as_deref().unwrap());
    let effective = doc.effective(&group(), &world.services["pg-n2-c-id"]).unwrap().1;
    assert!(effective.ends_with(&digest("2").to_string()), "{effective}");
}

#[test]
fn going_back_passes_over_tasks_that_were_only_started_anew() {
    let mut world = world();
    let facts = facts(&[("r.io/pg:2", "2"), (OLD, "1")]);
    let forward = planned(&world, &facts, &pin("[node.n2]\nimage = \"r.io/pg:2\"\n"), &PlanOptions::default());
    carry_out(&mut world, &forward, ChangeState::Done, "d");
    let mut with = facts.clone();
    let pinned = world.services["pg-n2-c-id"].image().to_owned();
    let value = ResolvedImage::new(digest("2"), None);
    with.learn(&pinned, Fact::Known { value, at: sample::NOW, via: FactSource::Registry });
    let anew = planned(&world, &with, &again(Scope::Member("n2".into()), RedeployImage::Same), &PlanOptions::default());
    carry_out(&mut world, &anew, ChangeState::Done, "d");
    let mut service = world.services["pg-n2-c-id"].clone();
    service.places.force.value = Some(1.into());
    world.apply(Observation::SomeServices(vec![service]), sample::NOW);
    let back = planned(&world, &with, &back(Scope::Member("n2".into())), &PlanOptions::default());
    assert_eq!(back.units[0].to.image, OLD, "not to what runs already: {:?}", back.units[0]);
    let force = back.units[0].edits.iter().find(|edit| edit.path.ends_with("ForceUpdate")).unwrap();
    assert_eq!(force.after, Some(0.into()), "to the letter");
}

#[test]
fn a_tag_chosen_from_the_registry_is_no_claim_of_the_journal() {
    let mut world = world();
    let mut service = world.services["pg-n2-c-id"].clone();
    service.places.image = "r.io/pg:1.3.0-std-1".into();
    world.apply(Observation::SomeServices(vec![service.clone()]), sample::NOW);
    world.apply(Observation::Tasks { service: service.id, tasks: Vec::new() }, sample::NOW);
    let mut facts = facts(&[("r.io/pg:1.4.0-std-1", "4")]);
    let tags = crate::registry::Tags { names: vec!["1.4.0-std-1".into()], cut: false };
    let tags = Fact::Known { value: std::sync::Arc::new(tags), at: sample::NOW, via: FactSource::Registry };
    facts.take(FactUpdate::Tags("r.io/pg".into(), tags));
    let to = Some(RollbackChoice::Image("1.4.0-std-1".into()));
    let goal = Goal::Back { group: group(), scope: Scope::Service("pg-n2-c".into()), to };
    let plan = planned(&world, &facts, &goal, &PlanOptions::default());
    assert_eq!(plan.units.len(), 1, "{:?}", plan.findings);
    assert!(!codes(&plan).contains(&"only-in-journal"), "{:?}", plan.findings);
}

#[test]
fn each_chosen_service_goes_back_and_the_rest_stays() {
    let mut world = world();
    let facts = facts(&[("r.io/pg:2", "2"), (OLD, "1")]);
    for (id, text) in [
        ("dd", "[node.n1]\nimage = \"r.io/pg:2\"\n"),
        ("d", "[node.n1]\nimage = \"r.io/pg:2\"\n[node.n2]\nimage = \"r.io/pg:2\"\n"),
    ] {
        let forward = plan(&pin(text), &world, &facts, sample::NOW).plan;
        carry_out(&mut world, &forward, ChangeState::Done, id);
    }
    let whole = plan(&back(Scope::Group), &world, &facts, sample::NOW).plan;
    assert_eq!(actions(&whole), [("pg-n2-c", UnitAction::Rollback)], "only what changed last");
    let chosen = Scope::Services(["pg-n1-b".to_owned(), "pg-n2-c".to_owned()].into());
    let text = serde_json::to_string(&chosen).unwrap();
    assert_eq!(text, r#"{"services":["pg-n1-b","pg-n2-c"]}"#);
    let scope: Scope = serde_json::from_str(&text).unwrap();
    let draft = plan(&back(scope), &world, &facts, sample::NOW);
    assert_eq!(actions(&draft.plan), [("pg-n1-b", UnitAction::Rollback), ("pg-n2-c", UnitAction::Rollback)]);
    let doc = pins::read(draft.plan.pins_after.as_deref().unwrap());
    let effective = |name: &str| doc.effective(&group(), world.service_named(name).unwrap()).map(|(_, image)| image);
    assert_eq!((effective("pg-n1-a"), effective("pg-n1-b")), (Some("r.io/pg:2"), Some(OLD)));
    let mut new = world.services["pg-n2-c-id"].clone();
    (new.id, new.name) = ("new-id".into(), "new".into());
    let tasks = Observation::Tasks { service: new.id.clone(), tasks: Vec::new() };
    world.apply(Observation::SomeServices(vec![new]), sample::NOW);
    world.apply(tasks, sample::NOW);
    let chosen = Scope::Services(["new".to_owned(), "pg-n2-c".to_owned()].into());
    let plan = plan(&back(chosen), &world, &facts, sample::NOW).plan;
    let without: Vec<_> = plan.findings.iter().filter(|one| one.is(Code::NoWayBack)).map(|one| &one.message).collect();
    assert_eq!(without, ["left out: no earlier image is known to have run well in new"], "{plan:?}");
}

#[test]
fn taking_a_rollback_back_is_named_so_and_can_itself_be_rolled_back() {
    let mut world = world();
    let facts = facts(&[("r.io/pg:2", "2"), (OLD, "1")]);
    let forward = plan(&pin("[node.n1]\nimage = \"r.io/pg:2\"\n"), &world, &facts, sample::NOW).plan;
    carry_out(&mut world, &forward, ChangeState::Done, "dd");
    let describe = |world: &World| {
        let entry = world.history(&group()).newest().unwrap();
        crate::history::TimelineEntry::Change(entry).describe()
    };
    let back = plan(&back(Scope::Group), &world, &facts, sample::NOW).plan;
    carry_out(&mut world, &back, ChangeState::Done, "dd");
    assert_eq!(describe(&world), "rollback to 1 · 2 services");
    let rollback = world.history(&group()).newest().unwrap().slot.change.clone();
    let to = Some(RollbackChoice::Change(rollback));
    let goal = Goal::Back { group: group(), scope: Scope::Group, to };
    let undo = plan(&goal, &world, &facts, sample::NOW).plan;
    let labels = |plan: &Plan| plan.units.iter().map(|unit| plan.action_label(unit)).collect::<Vec<_>>();
    assert_eq!((undo.units[0].to.digest.clone(), labels(&undo)), (Some(digest("2")), vec!["undo rollback"; 2]));
    carry_out(&mut world, &undo, ChangeState::Done, "dd");
    assert_eq!(describe(&world), "undo rollback, to 2 · 2 services");
    let again = plan(&super::back(Scope::Group), &world, &facts, sample::NOW).plan;
    assert_eq!((again.units[0].to.image.as_str(), labels(&again)), (OLD, vec!["rollback"; 2]));
}

#[test]
fn a_rollback_to_an_image_without_proof_is_one_and_warns() {
    let mut world = world();
    let facts = facts(&[("r.io/pg:old", "2")]);
    let mut service = world.services["pg-n2-c-id"].clone();
    service.previous = Some(sample::places("r.io/pg:old"));
    world.apply(Observation::SomeServices(vec![service.clone()]), sample::NOW);
    world.apply(Observation::Tasks { service: service.id, tasks: Vec::new() }, sample::NOW);
    let to = Some(RollbackChoice::Image("old".into()));
    let goal = Goal::Back { group: group(), scope: Scope::Service("pg-n2-c".into()), to };
    let plan = planned(&world, &facts, &goal, &PlanOptions::default());
    assert_eq!((actions(&plan), plan.image_verb()), (vec![("pg-n2-c", UnitAction::Rollback)], "rollback to "));
    assert!(codes(&plan).contains(&"not-known-to-run"), "{:?}", plan.findings);
}

#[test]
fn a_pin_is_an_update_whatever_ran_before() {
    let mut world = world();
    let mut ran = |name: &str| {
        let mut service = world.services[name].clone();
        service.places.image = format!("r.io/pg:2@{}", digest("2").as_str());
        let task = sample::task("old", &service, "c", TaskState::Shutdown, 900);
        world.apply(Observation::Tasks { service: service.id, tasks: vec![task] }, sample::NOW);
        plan(&pin("image = \"r.io/pg:2\"\n"), &world, &facts(&[("r.io/pg:2", "2"), (OLD, "1")]), sample::NOW).plan
    };
    let units = ["pg-n1-a", "pg-n1-b", "pg-n2-c"];
    for name in ["pg-n2-c-id", "pg-n1-a-id", "pg-n1-b-id"] {
        let plan = ran(name);
        let mut actions = actions(&plan);
        actions.sort_by_key(|(unit, _)| *unit);
        assert_eq!(actions, units.map(|unit| (unit, UnitAction::Update)), "{name}");
        let mut saved = plan.clone();
        saved.units.iter_mut().for_each(|unit| unit.action = UnitAction::Rollback);
        saved.id = crate::plan::identity(&saved);
        assert_eq!(crate::plan::moved(&saved, &plan, &World::default()), None, "a file that says `back` does the same");
    }
}
