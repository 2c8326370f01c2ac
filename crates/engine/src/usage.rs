//! Measures usage: through the engines that can be asked, and through this process's sampler while that runs.

use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::logs::LONGEST_LINE;
use pinnace_core::swarm::usage::{NodeUsage, TaskUsage, UsageQuery, UsageReport};
use tokio::time::{Instant, sleep};

use crate::cluster::Cluster;
use crate::docker::{DockerError, Sample, Sampler, SamplerTask};
use crate::helper_image::HelperImage;
use crate::logs::last_lines_within;

/// The engine counts a long line once for each 16 KiB. These hold two samples of a node with 300 containers.
const PIECES: u32 = 14;
/// For how long a verb waits for nodes to pull the image and answer, and how often it looks.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const LOOK: Duration = Duration::from_millis(400);

impl Cluster {
    /// Starts the sampler, unless it runs. It ends by itself after `life`.
    ///
    /// # Errors
    /// If the swarm refuses it, or the client is read-only.
    pub async fn start_sampler(&self, image: &str, life: Duration) -> Result<(), DockerError> {
        let mut sampler = self.sampler.lock().await;
        if sampler.is_none() {
            let HelperImage { image, login } = self.helper_image(image).await;
            *sampler = Some(self.docker.create_sampler(&image, login.as_ref(), life).await?);
        }
        Ok(())
    }

    /// Removes the sampler, if there is one.
    pub async fn stop_sampler(&self) -> Result<(), DockerError> {
        match self.sampler.lock().await.take() {
            Some(sampler) => self.docker.remove_job(&sampler.name).await,
            None => Ok(()),
        }
    }

    /// Answers a query. That takes its window even if nothing can be read, so a console may ask again at once.
    pub async fn usage(&self, query: &UsageQuery) -> UsageReport {
        let mut report = self.usage_by_engines(query).await;
        let Some(sampler) = self.sampler.lock().await.clone() else { return report };
        let is_over = self.docker.clock().now() >= sampler.until
            || self.add_samples(&sampler, &mut report).await.is_err_and(|fault| fault.is_not_found());
        report.is_sampling = !is_over;
        if is_over && let Err(error) = self.stop_sampler().await {
            tracing::warn!(%error, "cannot remove the sampler");
        }
        report
    }

    /// Answers a query once the sampler has answered or failed on each of these nodes, or they have had their time.
    pub async fn usage_of_nodes(&self, query: &UsageQuery, nodes: &[NodeId]) -> Result<UsageReport, DockerError> {
        let until = Instant::now() + ANSWER_TIMEOUT;
        let mut report = self.usage_by_engines(query).await;
        let Some(sampler) = self.sampler.lock().await.clone() else { return Ok(report) };
        report.is_sampling = true;
        report.failures.retain(|node, _| !nodes.contains(node));
        loop {
            self.add_samples(&sampler, &mut report).await?;
            let awaited: Vec<_> = nodes
                .iter()
                .filter(|node| !report.nodes.contains_key(*node) && !report.failures.contains_key(*node))
                .collect();
            if awaited.is_empty() || Instant::now() >= until {
                let why = format!(
                    "the helper service did not answer in {} s; the node may be cut off, or unable to pull its image",
                    ANSWER_TIMEOUT.as_secs()
                );
                report.failures.extend(awaited.into_iter().map(|node| (node.clone(), why.clone())));
                return Ok(report);
            }
            sleep(LOOK).await;
        }
    }

    async fn usage_by_engines(&self, query: &UsageQuery) -> UsageReport {
        let readings = join_all(query.containers.keys().map(|node| self.docker.usage_on(node, query)));
        let (readings, ()) = tokio::join!(readings, sleep(query.window));
        let mut report = UsageReport { services: query.services.clone(), ..UsageReport::default() };
        for (node, reading) in query.containers.keys().zip(readings) {
            match reading {
                Ok(tasks) => report.tasks.extend(tasks),
                Err(why) => drop(report.failures.insert(node.clone(), why)),
            }
        }
        report
    }

    /// Adds what the sampler says of the nodes that a report lacks.
    async fn add_samples(&self, sampler: &Sampler, report: &mut UsageReport) -> Result<(), DockerError> {
        let mut tasks = self.docker.sampler_tasks(sampler).await?;
        tasks.retain(|node, _| !report.nodes.contains_key(node));
        let samples = join_all(tasks.values().map(|task| self.last_sample(task))).await;
        for (node, sample) in tasks.into_keys().zip(samples) {
            match sample {
                Ok(None) => {}
                Ok(Some((usage, containers))) => {
                    report.failures.remove(&node);
                    if containers.is_empty() {
                        report
                            .failures
                            .insert(node.clone(), "the sampler found no container statistics on the node".to_owned());
                    }
                    report.nodes.insert(node, usage);
                    report.tasks.extend(containers);
                }
                Err(why) => drop(report.failures.insert(node, why)),
            }
        }
        Ok(())
    }

    /// `None` until it has printed two samples.
    async fn last_sample(&self, task: &SamplerTask) -> Result<Option<(NodeUsage, Vec<(String, TaskUsage)>)>, String> {
        let id = match task {
            SamplerTask::Starting => return Ok(None),
            SamplerTask::Ended(why) => return Err(why.clone()),
            SamplerTask::Running(id) => id,
        };
        let lines = last_lines_within(&self.docker, id, PIECES, LONGEST_LINE)
            .await
            .map_err(|_| "the node does not answer".to_owned())?;
        let mut samples = lines.iter().rev().filter_map(|line| Sample::read(line.text.as_str()));
        Ok(samples.next().zip(samples.next()).map(|(newest, earlier)| newest.usage_since(&earlier)))
    }
}
