//! The reader of the logs that a pane shows beside the selected row.

use std::time::Duration;

use pinnace_engine::cluster::Cluster;
use pinnace_tui::msg::Msg;

use super::messages::MsgSender;

/// The time that the cursor has to rest on a row before its log is read.
const CURSOR_RESTS: Duration = Duration::from_millis(400);
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// Reads the ends of the logs of some tasks again and again, and sends those that have changed.
pub(super) async fn follow(cluster: Cluster, tasks: Vec<String>, inbox: MsgSender) {
    tokio::time::sleep(CURSOR_RESTS).await;
    let mut sent = vec![None; tasks.len()];
    loop {
        for (task, sent) in tasks.iter().zip(&mut sent) {
            let found = cluster.postmortem(task).await;
            let lines = found.last_words.map(|_| found.output);
            if sent.as_ref() != Some(&lines) {
                *sent = Some(lines.clone());
                inbox.send(Msg::TaskOutput { task: task.clone(), lines });
            }
        }
        tokio::time::sleep(READ_INTERVAL).await;
    }
}
