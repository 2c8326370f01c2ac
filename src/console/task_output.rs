//! Reads the task logs that the pane beside the selected row shows.

use std::time::Duration;

use pinnace_engine::cluster::Cluster;
use pinnace_tui::msg::Msg;

use super::messages::MsgSender;

/// How long the cursor must rest on a row before that row's log is read.
const CURSOR_RESTS: Duration = Duration::from_millis(400);
/// How often the log is read again while the cursor stays on a row.
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// Polls the last log lines of each task, and sends a message whenever the lines have changed.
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
