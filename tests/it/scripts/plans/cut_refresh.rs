//! Tests that a refresh of several stacks is one piece of work, also when it is cut short.

use super::fleet::Fleet;
use crate::scripts::databases::{pass, says};
use crate::scripts::keys::Desk;
use crate::scripts::{Operator, Swarm};
use crate::support::proxy::{Act, When};

fn three_stacks() -> Fleet {
    let fleet = Fleet::new().app("a", "").app("b", "").app("c", "");
    fleet.service("s_a", "a", "").service("t_b", "b", "").service("u_c", "c", "")
}

/// Kills a refresh during the update of the second stack, or just before that change begins.
async fn cut(fleet: &Fleet, is_between_stacks: bool) -> (Swarm, Operator) {
    let swarm = Swarm::of(&fleet.text);
    let first = swarm.behind("node-1", move |call, when| {
        let is_now = if is_between_stacks {
            call.nth.is_some() && call.body.contains("stack/t") && when == When::Before
        } else {
            call.service().is_some() && call.body.contains("\"t_b\"") && when == When::After
        };
        if is_now { Act::Kill } else { Act::Pass }
    });
    assert_eq!(first.run(&["refresh"]).await.code, None);
    pass(120).await;
    assert_eq!(fleet.patches(&swarm).await, if is_between_stacks { "100" } else { "110" });
    (swarm.clone(), swarm.at("node-2"))
}

#[tokio::test(start_paused = true)]
async fn status_history_and_the_console_say_that_a_refresh_was_cut_short_until_it_is_finished() {
    for is_between_stacks in [false, true] {
        let fleet = three_stacks();
        let (swarm, operator) = cut(&fleet, is_between_stacks).await;
        says(&operator.run(&["status"]).await, "ago is unfinished");
        says(&operator.run(&["history"]).await, "ago is unfinished");
        let mut desk = Desk::open(&operator, (160, 40));
        desk.wait("the banner", 60, |text| text.contains("unfinished")).await;
        drop(desk);

        operator.run(&["refresh"]).await.exit(0);
        assert_eq!(fleet.patches(&swarm).await, "111");
        assert!(!operator.run(&["status"]).await.exit(0).has("ago is unfinished"));
        operator.run(&["refresh", "--undo"]).await.exit(0);
        assert_eq!(fleet.patches(&swarm).await, "000");
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_covers_all_of_a_refresh_that_was_cut_short() {
    for is_between_stacks in [false, true] {
        let fleet = three_stacks();
        let (swarm, operator) = cut(&fleet, is_between_stacks).await;
        operator.run(&["refresh", "--undo"]).await.exit(0);
        assert_eq!(fleet.patches(&swarm).await, "000");
        assert!(!operator.run(&["status"]).await.exit(0).has("ago is unfinished"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_later_change_to_the_last_stack_does_not_hide_that_a_refresh_was_cut_short() {
    let (_swarm, operator) = cut(&three_stacks(), true).await;
    operator.run(&["scale", "s_a=2"]).await.exit(0);
    says(&operator.run(&["status"]).await, "ago is unfinished");
}
