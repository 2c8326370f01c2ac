//! Tests that no heuristic blocks an ordinary release.

use super::*;

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_second_review_stack_deploys_and_a_misspelt_one_does_not() {
    let operator = swarm(&[], "").at("node-1");
    let file = stack_file(operator.home(), &json!({ "web": server("1", &[]) }));
    for (stack, exit) in [("review-101", 0), ("review-102", 0), ("reveiw-101", 1)] {
        run(&operator, &["deploy", stack, "-f", file.to_str().unwrap()]).await.exit(exit);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_backup_loop_is_no_member_of_its_database() {
    for (command, exit) in
        [("while true; do redis-cli -h db --rdb /tmp/dump; done", 7), ("exec redis-server --replicaof db 1", 3)]
    {
        let file = |patch| {
            let mut other = database(patch, 0);
            other["command"] = json!(["sh", "-c", command]);
            other["configs"] = json!(["script"]);
            let mut file = json!({ "db": database(patch, 0), "other": other, "configs": { "script": "x" } });
            for name in ["db", "other"] {
                file[name]["deploy"] = json!({ "labels": ["pinnace.data=disposable"] });
            }
            file
        };
        let (_swarm, operator) = deployed(&file("1")).await;
        deploy(&operator, &file("2"), &["--dry-run", "--exit-code"]).await.exit(exit);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_service_with_local_data_needs_no_acknowledgement() {
    for (mount, replicas, words) in [
        ("/mnt/nfs/uploads:/uploads", 1, "stays with its data"),
        ("uploads:/uploads", 2, "but the service may restart"),
        ("uploads:/uploads", 1, "stays with its data"),
        ("/srv/db:/var/lib/postgresql/data", 1, "stays with its data"),
    ] {
        let file = |tag| {
            let mut api = app(tag, &[], &json!({ "replicas": replicas }));
            api["volumes"] = json!([mount]);
            json!({ "api": api })
        };
        let (_swarm, operator) = deployed(&file("1")).await;
        says(&deploy(&operator, &file("2"), &["--dry-run", "--exit-code"]).await.exit(7), &[words]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_renamed_service_takes_its_port_once_the_migration_is_done() {
    for mode in ["ingress", "host"] {
        let file = |name: &str, tag, job_exit| {
            let mut edge = app(tag, &[], &json!({ "mode": "global" }));
            edge["ports"] = json!([{ "target": 80, "published": 8080, "mode": mode }]);
            json!({ name: edge, "migrate": job(tag, 20, job_exit) })
        };
        let (swarm, operator) = deployed(&file("nginx", "1", 0)).await;
        let options = ["--prune", "--ack=service-removal"];
        says(&deploy(&operator, &file("proxy", "2", 0), &options[..1]).await.exit(3), &["before proxy starts"]);
        deploy(&operator, &file("proxy", "2", 1), &options).await.exit(1);
        assert_eq!(specs(&swarm).await.into_keys().collect::<Vec<_>>(), ["shop_migrate", "shop_nginx"]);
        deploy(&operator, &file("proxy", "3", 0), &options).await.exit(0);
        assert_eq!(specs(&swarm).await.into_keys().collect::<Vec<_>>(), ["shop_migrate", "shop_proxy"]);
    }
}
