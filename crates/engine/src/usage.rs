//! Measures the resource usage of tasks and nodes.
//!
//! There are two sources. An engine that pinnace can reach reports the usage of its own containers. The *sampler* is a
//! temporary helper service that this process can start, and that prints samples from each node to its log. The result
//! is an observation that expires.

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

/// The number of log entries that are read from a sampler task. Docker splits a long line into entries of 16 KiB, and
/// this number holds two samples of a node with 300 containers.
const PIECES: u32 = 14;
/// How long a command waits for the nodes to pull the sampler's image and report their usage.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const LOOK: Duration = Duration::from_millis(400);

impl Cluster {
    /// Starts the helper service that samples usage on the nodes, unless it is already running. The sampler stops by
    /// itself after `life`.
    ///
    /// # Errors
    ///
    /// Fails if the swarm refuses the service, or if the client is read-only.
    pub async fn start_sampler(&self, image: &str, life: Duration) -> Result<(), DockerError> {
        let mut sampler = self.sampler.lock().await;
        if sampler.is_none() {
            let HelperImage { image, login } = self.helper_image(image).await;
            *sampler = Some(self.docker.create_sampler(&image, login.as_ref(), life).await?);
        }
        Ok(())
    }

    /// Removes the sampler service, if this process has started one.
    pub async fn stop_sampler(&self) -> Result<(), DockerError> {
        match self.sampler.lock().await.take() {
            Some(sampler) => self.docker.remove_job(&sampler.name).await,
            None => Ok(()),
        }
    }

    /// Measures resource usage. The call always takes at least `query.window`, even if nothing can be read, so the
    /// console can call it in a loop without a pause.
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

    /// Measures resource usage, and waits until the sampler has reported or failed on each of `nodes`. A node that
    /// takes too long is reported as a failure.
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

    /// Adds the sampler's measurements for the nodes that `report` does not cover yet.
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

    /// Computes the usage of a node and its containers from the last two samples of a sampler task. `None` until the
    /// task has printed two samples.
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
