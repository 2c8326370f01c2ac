//! A safety label either takes effect, or the plan warns that the label is ignored.

use crate::scripts::*;

/// Plans an update of `a` and of the replica `b`. `service` and `container` are the service labels and container labels
/// of `a`.
async fn plan(service: &str, container: &str, more: &[&str]) -> Said {
    let swarm = Swarm::of(&format!(
        "settled = 600.0\nnetwork = ['net']\n[[node]]\nname = 'node-1'\nmanager = true\n\
         [[registry]]\nname = '{HUB}'\ninsecure = true\n[[image]]\nref = '{HUB}/app:1'\n[[image]]\nref = '{HUB}/app:2'\n\
         [[service]]\nname = 's_a'\nstack = 's'\nimage = '{HUB}/app:1'\nlabels = {{ {service} }}\n\
         spec.TaskTemplate = {{ Networks = [{{ Target = 'net' }}], ContainerSpec.Labels = {{ {container} }} }}\n\
         [[service]]\nname = 's_b'\nstack = 's'\nimage = '{HUB}/app:1'\nlabels = {{ 'pinnace.role' = 'slave' }}\n"
    ));
    let pins = ["a", "b"].map(|name| format!("--pin={name}={HUB}/app:2"));
    swarm.at("node-1").run(&[&["plan", "s", &pins[0], &pins[1]], more].concat()).await
}

#[tokio::test(start_paused = true)]
async fn what_is_unambiguous_counts_and_the_rest_is_named() {
    for (service, container, words, is_warned) in [
        ("", "'pinnace.probe' = 'tcp://:80'", "probe tcp://:80", false),
        ("Pinnace_Probe = 'tcp://:80'", "", "probe tcp://:80", false),
        ("", "'pinnace.patroni' = 'on'", "Patroni", false),
        ("", "'pinnace.role' = 'master'", "~ s_b, s_a", false),
        ("'pinnace.note' = 'x'", "role = 'web'", "~ s_a, s_b", false),
        ("'pinnace.probe' = 'tcp://:80'", "'pinnace.probe' = 'off'", "probe tcp://:80", true),
        ("'pinace.prob' = 'tcp://:80'", "", "did you mean `pinnace.probe`?", true),
        ("", "'com.pinnace.patroni' = 'on'", "did you mean `pinnace.patroni`?", true),
        ("'pinnace.role' = 'primry'", "", "`primry` is not a known role", true),
    ] {
        let said = plan(service, container, &[]).await;
        assert!(said.out.contains(words) && said.has("warning label-ignored") == is_warned, "{words}: {said:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pull_or_a_probe_does_not_watch_the_members_of_a_database() {
    for (container, more) in [("", &["--pull-first"][..]), ("'pinnace.probe' = 'tcp://:80'", &[])] {
        let said = plan("'pinnace.role' = 'primary'", container, more).await;
        assert!(said.has("warning roles-unknown"), "{said:#?}");
    }
}
