//! Tests that kill pinnace before and after each write of a change to a Patroni cluster.

use super::*;
use crate::support::sample;

pub(super) fn killed_at(swarm: &Swarm, nth: usize, at: When) -> Operator {
    swarm.behind("node-1", move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass })
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    for (reach, tag, code, end) in [(Reach::Job, "2", 0, "2"), (Reach::Exec, "no-stream", 1, "1")] {
        let options = ["--stuck", "15"];
        let operator = stack(reach).led_by(1).at("node-1");
        pin(&operator, "apply", tag, &options).await.exit(code);
        let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
        for (nth, at) in sample::moments(writes.len(), 41) {
            let swarm = stack(reach).led_by(1);
            assert_eq!(pin(&killed_at(&swarm, nth, at), "apply", tag, &options).await.code, None);
            let second = swarm.at("node-1");
            let said = match newest_change(&second, "db").await {
                Some(_) => resume(&second, "db", &[&["--continue"][..], &options].concat()).await,
                None => pin(&second, "apply", tag, &options).await,
            };
            let context = format!("killed {at:?} write {nth} ({}): {said:?}", writes[nth - 1]);
            // If the kill came after the last write, the change has already ended, and there is nothing to resume.
            let succeeded = said.code == Some(0) && !said.out.contains("has ended: failed");
            assert_eq!((succeeded, tags(&swarm)), (code == 0, vec![end.to_owned(); 3]), "{context}");
            assert_eq!((harm(&swarm), jobs(&swarm).await), ((u64::from(code == 0), 0), 0), "{context}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_that_a_kill_left_is_removed_by_any_way_on() {
    for way in ["--roll-back", "--keep", "repair", "ask"] {
        let swarm = stack(Reach::Job).led_by(1);
        let is_job = |call: &Call, when| call.creates_service() && when == When::After;
        let first = swarm.behind("node-1", move |call, when| if is_job(call, when) { Act::Kill } else { Act::Pass });
        if way == "ask" {
            first.run(&["status", "--ask"]).await
        } else {
            pin(&first, "apply", "2", &[]).await
        };
        pass(120).await;
        let second = swarm.at("node-2");
        assert_eq!((jobs(&swarm).await, second.run(&["status"]).await.out.contains("pinnace-")), (1, false));
        if way.starts_with("--") {
            resume(&second, "db", &[way]).await;
        } else {
            says(&second.run(&["journal", "check"]).await.exit(1), "helper service");
            second.run(&["journal", "repair", "--yes"]).await.exit(0);
        }
        assert_eq!(jobs(&swarm).await, 0, "{way}");
    }
}
