//! In random worlds, the console and the commands must always agree, and must not give a different answer an hour
//! later.

use super::*;
use crate::scripts::agreement::{self, Answer};

async fn look(stage: &mut Stage<'_>) -> BTreeMap<String, Answer> {
    let mut answers = BTreeMap::new();
    for service in &stage.plot.services {
        if let Some((answer, wrong)) =
            agreement::compare(&stage.swarm.at("node-1"), &service.group, &service.name).await
        {
            stage.tell(&format!("{}: {answer:?}", service.name));
            stage.faults(wrong);
            answers.insert(service.name.clone(), answer);
        }
    }
    answers
}

/// Plays a plot. Returns the log if any answers differed, and the number of answers compared.
async fn play(plot: &Plot) -> (Vec<String>, usize) {
    let (mut stage, mut compared) = (Stage::new(plot), 0);
    for (seconds, deed) in plot.past.iter().chain(&plot.present) {
        stage.carry_out(deed).await;
        tokio::time::sleep(Duration::from_secs(*seconds)).await;
        compared += look(&mut stage).await.len();
    }
    // After this wait, the slowest image has crashed and every rollout has ended.
    tokio::time::sleep(Duration::from_secs(800)).await;
    let before = look(&mut stage).await;
    tokio::time::sleep(Duration::from_secs(3600)).await;
    for (service, later) in look(&mut stage).await {
        if let Some(earlier) = before.get(&service).filter(|earlier| earlier.state == later.state) {
            compared += 1;
            // A crash loop pushes the tasks that prove a cause or a target out of Docker's history. The answer may then
            // become unknown, but must not change to a different one.
            let is_forgotten = later.state == "crash-loop" && later.cause[0] == "unknown";
            if (later.cause != earlier.cause && !is_forgotten)
                || later.target.as_ref().is_some_and(|tag| earlier.target.as_ref() != Some(tag))
            {
                stage.fault(format!("{service}: {earlier:?}, and an hour later {later:?}"));
            }
        }
    }
    (if stage.wrong.is_empty() { Vec::new() } else { stage.story }, compared)
}

fn played(seed: u64) -> (Vec<String>, usize) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let came = runtime.block_on(play(&Plot::of(seed)));
    runtime.shutdown_background();
    came
}

#[test]
fn the_rollback_of_a_stack_names_that_of_a_job_without_a_proven_target() {
    let (story, _) = played(26);
    assert!(story.is_empty(), "{}", story.join("\n"));
}

#[test]
fn console_and_verbs_name_one_cause_and_one_target() {
    let (worlds, compared) = (number("PINNACE_WORLDS").unwrap_or(sample::amount(6, WORLDS)), Mutex::new(0));
    let only = number("PINNACE_SEED");
    let failed = in_parallel(if only.is_some() { 1 } else { worlds }, |seed| {
        let (story, count) = played(only.unwrap_or(seed));
        *compared.lock().unwrap() += count as u64;
        story
    });
    let told: Vec<String> = failed.iter().map(|(seed, story)| format!("seed {seed}:\n{}", story.join("\n"))).collect();
    assert!(told.is_empty(), "{}", told.join("\n\n"));
    assert!(only.is_some() || *compared.lock().unwrap() >= worlds, "these worlds have too little trouble");
}
