//! A refresh takes only what is safe to undo.

use super::*;

/// Returns whether a default refresh would update the wiki, and the plan's text. `builds` has a reference and more keys
/// for the old and the new image. The wiki runs `runs`, and has the scenario keys in `more`.
async fn refreshed(builds: [(&str, &str); 2], runs: &str, more: &str) -> (bool, String) {
    let mut text = nodes_and_registry(3);
    for ((name, keys), when) in builds.into_iter().zip(["created = '40d ago'", "created = '5d ago'\nlater = true"]) {
        writeln!(text, "[[image]]\nref = '{HUB}/{name}'\n{when}\n{keys}").unwrap();
    }
    write!(text, "[[service]]\nname = '{WIKI}'\nstack = 'shop'\nimage = '{HUB}/{runs}'\npinned = true\n{more}")
        .unwrap();
    let operator = Swarm::of(&text).at("node-1");
    let said = operator.run(&["refresh", "--dry-run", "--ack"]).await.exit(0);
    (said.has("1 update"), said.out.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[tokio::test(start_paused = true)]
async fn a_service_with_data_gets_only_proven_patches() {
    let (moves, label) = ("also = ['latest']", |text| format!("{PAGES}labels = {{ {text} }}"));
    for (old, new, more, remark) in [
        ("wiki:1.2.0", "wiki:1.2.1", PAGES.to_owned(), ""),
        ("wiki:1.2.0", "wiki:1.3.0", PAGES.to_owned(), "is more than a patch"),
        ("wiki:old", "wiki:new", PAGES.to_owned(), "is not known to be a patch"),
        ("wiki:old", "wiki:1.2.1", PAGES.to_owned(), "is not known to be a patch"),
        ("wiki:1.2.0", "wiki:1.3.0", String::new(), ""),
        ("wiki:1.2.0", "wiki:1.3.0", label("'pinnace.backup' = 'exit 0'"), ""),
        ("wiki:1.2.0", "wiki:1.3.0", label("'pinnace.update' = 'minor'"), ""),
        ("wiki:old", "wiki:new", label("'pinnace.update' = 'minor'"), ""),
    ] {
        let (is_taken, text) = refreshed([(old, moves), (new, moves)], "wiki:latest", &more).await;
        assert!(is_taken == remark.is_empty() && text.contains(remark), "{old} to {new} with {more}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_that_cannot_be_undone_is_left_out_whatever_the_labels() {
    let more = format!("{PAGES}labels = {{ 'pinnace.update' = 'minor' }}");
    for (repository, old, new, is_safe) in [
        ("redis", "8.6.2", "8.10.1", false),
        ("redis", "8.10.0", "8.10.1", true),
        ("portainer/portainer-ce", "2.33.1", "2.33.2", false),
        ("gitea/gitea", "1.23.8", "1.24.6", false),
    ] {
        let [old, new, runs] = [old, new, "latest"].map(|tag| format!("{repository}:{tag}"));
        let (is_taken, text) =
            refreshed([(&old, "also = ['latest']"), (&new, "also = ['latest']")], &runs, &more).await;
        assert_eq!(is_taken, is_safe, "{new}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_whose_data_may_end_with_its_task_is_left_out() {
    let volume = PAGES.replace("/data", "/var/lib/rabbitmq");
    for (repository, more, remedy) in [
        ("redis", "", "add a volume"),
        ("redis", "labels = { 'pinnace.data' = 'disposable' }", ""),
        ("redis", PAGES, ""),
        ("acme/queue", "replicas = 2", "mount a volume at /data"),
        ("rabbitmq", &volume, "a fixed `hostname`"),
        ("rabbitmq", &format!("{volume}spec.TaskTemplate.ContainerSpec.Hostname = 'mq'"), ""),
    ] {
        let [old, new] = ["4.1.2", "4.1.3"].map(|tag| format!("{repository}:{tag}"));
        let declared = if repository == "rabbitmq" { "volumes = ['/var/lib/rabbitmq']" } else { "volumes = ['/data']" };
        let (is_taken, text) = refreshed([(&old, declared), (&new, declared)], &old, more).await;
        assert!(is_taken == remedy.is_empty() && text.contains(remedy), "{repository} with {more}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_version_of_a_base_image_is_not_that_of_the_application() {
    let on = |version| format!("also = ['latest']\nlabels = {{ 'org.opencontainers.image.version' = '{version}' }}");
    for (new, base, more, is_safe) in
        [("app:new", "26.04", "", true), ("app:1.5.0", "24.04", "", true), ("app:new", "24.04", PAGES, false)]
    {
        let (is_taken, text) = refreshed([("app:old", &on("24.04")), (new, &on(base))], "app:latest", more).await;
        assert_eq!(is_taken, is_safe, "{new} on {base}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_image_whose_new_volume_would_hide_the_data_is_left_out() {
    let (is_taken, text) =
        refreshed([("app:1.0.0", ""), ("app:1.0.1", "volumes = ['/data/db']")], "app:1.0.0", PAGES).await;
    assert!(!is_taken && text.contains("mount a volume at /data/db"), "{text}");
}
