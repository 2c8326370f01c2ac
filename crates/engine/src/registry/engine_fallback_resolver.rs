//! Resolves image references at the registry, and falls back to the Docker Engine if the registry is unreachable or
//! refuses this machine.
//!
//! A direct request is cheaper than the engine's `/distribution`, and returns more. If the registry's name does not
//! resolve on this machine, the engine is asked at most once a minute, because on Docker 20.10 a failing DNS lookup
//! blocks other pulls for up to 40 s.

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

use pinnace_core::image::registry::{Fact, FactSource, LookupError, ResolvedImage};
use pinnace_core::reference::ImageRef;
use pinnace_core::time::Time;
use tokio::time::Instant;

use super::RegistryClient;
use crate::lock;

/// The minimum time between two requests to the engine about a registry whose name does not resolve on this machine.
const AGAIN: Duration = Duration::from_secs(60);

/// Whether the Docker Engine can reach a registry whose name does not resolve on this machine.
#[derive(Clone, Copy)]
enum EngineReachability {
    /// The engine could not reach the registry either. Holds the time of the attempt.
    Unreachable(Instant),
    /// The engine got an answer from the registry, so further requests will not block the engine.
    Reachable,
}

/// Resolves image references for one cluster, through the Docker Engine if necessary.
///
/// A name that does not resolve blocks every other lookup and pull on the engine's node for up to 40 s (seen on Docker
/// Engine 20.10). So the engine is given only one such name at a time, and each name at most once a minute.
#[derive(Default)]
pub struct EngineFallbackResolver {
    hosts: Mutex<HashMap<String, EngineReachability>>,
    alone: tokio::sync::Mutex<()>,
}

impl EngineFallbackResolver {
    /// Resolves an image reference at its registry, or else with `distribution`, which calls the engine's
    /// `/distribution` endpoint. `clock` supplies the timestamp of the fact.
    pub async fn image<F: Future<Output = Result<ResolvedImage, LookupError>>>(
        &self,
        reference: &ImageRef,
        registry: &RegistryClient,
        distribution: impl Fn(ImageRef) -> F,
        clock: impl Fn() -> Time,
    ) -> Fact<ResolvedImage> {
        let (answer, via) = match registry.look(reference).await {
            Err(LookupError::Unreachable(cause)) => {
                self.by_engine(reference, cause, registry.is_unresolved(reference), distribution).await
            }
            // The engine has its own IP address, proxy and mirrors, so it may succeed. If it fails too, keep the
            // registry's error, which is more specific.
            Err(why @ (LookupError::RateLimited | LookupError::Status { code: 403 | 407, .. })) => {
                let theirs = distribution(reference.clone()).await;
                theirs.map_or((Err(why), FactSource::Registry), |image| (Ok(image), FactSource::Engine))
            }
            answer => (answer, FactSource::Registry),
        };
        let at = clock();
        match answer {
            Ok(value) => Fact::Known { value, at, via },
            Err(why) => Fact::Failed { why, at },
        }
    }

    async fn by_engine<F: Future<Output = Result<ResolvedImage, LookupError>>>(
        &self,
        reference: &ImageRef,
        cause: String,
        unresolved: bool,
        distribution: impl Fn(ImageRef) -> F,
    ) -> (Result<ResolvedImage, LookupError>, FactSource) {
        let ask = || async { both(&cause, distribution(reference.clone()).await) };
        if !unresolved || matches!(lock(&self.hosts).get(&reference.host), Some(EngineReachability::Reachable)) {
            return (ask().await, FactSource::Engine);
        }
        let _alone = self.alone.lock().await;
        // The task that held the lock may have found the result in the meantime.
        let known = lock(&self.hosts).get(&reference.host).copied();
        if let Some(EngineReachability::Unreachable(at)) = known
            && at.elapsed() < AGAIN
        {
            return (Err(LookupError::Unreachable(cause)), FactSource::Registry);
        }
        // Recorded before the request, so that a cancelled request does not make the next caller ask at once.
        lock(&self.hosts).insert(reference.host.clone(), EngineReachability::Unreachable(Instant::now()));
        let answer = ask().await;
        let engine = match &answer {
            Err(LookupError::Unreachable(_)) => EngineReachability::Unreachable(Instant::now()),
            _ => EngineReachability::Reachable,
        };
        lock(&self.hosts).insert(reference.host.clone(), engine);
        (answer, FactSource::Engine)
    }
}

/// If the engine cannot reach the registry either, combines the engine's error with this machine's error, `ours`.
fn both(ours: &str, engine: Result<ResolvedImage, LookupError>) -> Result<ResolvedImage, LookupError> {
    engine.map_err(|why| match why {
        LookupError::Unreachable(theirs) => {
            // Go's errors repeat the address at each level, and end with the reason.
            let reason = theirs.rsplit(": ").next().unwrap_or_default();
            LookupError::Unreachable(if ours.ends_with(reason) {
                ours.to_owned()
            } else {
                format!("{ours}; Docker reports: {reason}")
            })
        }
        why @ LookupError::Filtered => LookupError::Unreachable(format!("{ours}; {}", why.text())),
        why => why,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use pinnace_core::reference::Digest;

    use super::*;
    use crate::credentials::CredentialStore;
    use crate::registry::{ConnectionPolicy, RegistryConnectError, RegistryTransport};

    /// Returns a client that cannot reach any registry. Hosts that begin with `name` also fail to resolve.
    fn unreachable() -> RegistryClient {
        let memory = |uri: &http::Uri| {
            let host = uri.host().unwrap_or_default().to_owned();
            Err(if host.starts_with("name") {
                RegistryConnectError::NoName(host)
            } else {
                RegistryConnectError::Refused(host, "connection refused".to_owned())
            })
        };
        RegistryClient::over(
            RegistryTransport::Memory(Arc::new(memory)),
            ConnectionPolicy::default(),
            CredentialStore::default(),
        )
    }

    fn fact() -> ResolvedImage {
        let digest = Digest::parse(&format!("sha256:{}", "a".repeat(64))).unwrap();
        ResolvedImage::new(digest, None)
    }

    /// Counts the requests to a test engine: the total, the number in flight, and the peak number in flight.
    #[derive(Default)]
    struct Counts {
        all: AtomicUsize,
        now: AtomicUsize,
        most: AtomicUsize,
    }

    async fn asked(
        counts: Arc<Counts>,
        answer: Result<ResolvedImage, LookupError>,
    ) -> Result<ResolvedImage, LookupError> {
        counts.all.fetch_add(1, Ordering::SeqCst);
        counts.most.fetch_max(counts.now.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        tokio::time::sleep(Duration::from_secs(20)).await;
        counts.now.fetch_sub(1, Ordering::SeqCst);
        answer
    }

    async fn many(
        resolver: &EngineFallbackResolver,
        texts: &[&str],
        answer: Result<ResolvedImage, LookupError>,
    ) -> (Vec<Fact<ResolvedImage>>, Counts) {
        let (registry, counts) = (unreachable(), Arc::new(Counts::default()));
        let distribution = |_: ImageRef| asked(counts.clone(), answer.clone());
        let images: Vec<_> = texts.iter().map(|text| ImageRef::parse(text).unwrap()).collect();
        let looks = images.iter().map(|image| resolver.image(image, &registry, distribution, || Time(7)));
        let facts = futures_util::future::join_all(looks).await;
        (facts, Arc::try_unwrap(counts).unwrap_or_default())
    }

    #[test]
    fn an_error_names_the_address_once() {
        let theirs = r#"asking the registry about r:5000/a: Get "http://r:5000/v2/": dial tcp r:5000: connect: connection refused"#;
        for (ours, said) in [
            (
                RegistryConnectError::Refused("r:5000".into(), "connection refused".into()),
                "r:5000 cannot be reached: connection refused",
            ),
            (
                RegistryConnectError::Silent("r:5000".into(), Duration::from_secs(2)),
                "r:5000 did not answer within 2 s; Docker reports: connection refused",
            ),
        ] {
            let error = both(&ours.to_string(), Err(LookupError::Unreachable(theirs.into()))).unwrap_err();
            assert_eq!(error.sentence("r:5000", "such image"), said);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_engine_is_asked_where_we_cannot_reach() {
        let resolver = EngineFallbackResolver::default();
        let texts: Vec<String> = (0..5).map(|nth| format!("closed.example/pg:{nth}")).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        let (facts, counts) = many(&resolver, &texts, Ok(fact())).await;
        assert_eq!(facts[4], Fact::Known { value: fact(), at: Time(7), via: FactSource::Engine });
        assert_eq!((counts.all.into_inner(), counts.most.into_inner()), (5, 5), "the name is fine: all at once");
        let (facts, _) = many(&resolver, &["closed.example/pg:1"], Err(LookupError::NotFound)).await;
        assert_eq!(facts[0].failed(), Some(&LookupError::NotFound));
    }

    #[tokio::test(start_paused = true)]
    async fn a_name_that_does_not_resolve_is_put_to_it_once_a_minute_and_alone() {
        let resolver = EngineFallbackResolver::default();
        let lost = || Err(LookupError::Unreachable("i/o timeout".to_owned()));
        let texts = ["name-a/pg:1", "name-a/pg:2", "name-b/pg:1", "name-b/pg:2"].map(|it| it.replace('/', ".x/"));
        let texts = texts.each_ref().map(String::as_str);
        let (facts, counts) = many(&resolver, &texts, lost()).await;
        assert_eq!((counts.all.into_inner(), counts.most.into_inner()), (2, 1));
        let both = "the name name-a.x does not resolve on this machine; Docker reports: i/o timeout";
        assert_eq!(facts[0].failed(), Some(&LookupError::Unreachable(both.into())));
        assert_eq!(many(&resolver, &texts[..1], Ok(fact())).await.1.all.into_inner(), 0, "within the minute");
        tokio::time::advance(Duration::from_secs(61)).await;
        let (facts, counts) = many(&resolver, &texts[..2], Ok(fact())).await;
        assert_eq!(counts.all.into_inner(), 2, "and once it gets through, all are asked");
        assert!(facts.iter().all(|fact| fact.known().is_some()));
    }

    #[tokio::test]
    async fn a_look_can_be_spawned() {
        let (resolver, registry) = (Arc::new(EngineFallbackResolver::default()), unreachable());
        let image = ImageRef::parse("closed.example/pg:1").unwrap();
        let spawned = tokio::spawn({
            let (resolver, registry, image) = (resolver.clone(), registry.clone(), image.clone());
            let engine = |_: ImageRef| async { Ok(fact()) };
            async move { resolver.image(&image, &registry, engine, Time::default).await }
        });
        assert!(spawned.await.unwrap().known().is_some());
    }

    #[tokio::test]
    async fn the_engine_is_asked_where_we_are_turned_away() {
        use crate::registry::test_server::{Fake, status};
        let (resolver, image) = (EngineFallbackResolver::default(), ImageRef::parse("r.example/pg:1").unwrap());
        for (code, via_engine) in [(429, true), (403, true), (407, true), (404, false), (500, false)] {
            let registry = Fake::new(move |_| status(code)).registry(CredentialStore::default());
            let found = resolver.image(&image, &registry, |_| async { Ok(fact()) }, || Time(7)).await;
            assert_eq!(found.known().is_some(), via_engine, "{code}");
            let failed = resolver.image(&image, &registry, |_| async { Err(LookupError::Filtered) }, || Time(7)).await;
            assert_eq!(failed.failed(), registry.look(&image).await.err().as_ref(), "{code}: our own cause stays");
        }
    }
}
