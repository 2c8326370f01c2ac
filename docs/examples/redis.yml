# Labels that let pinnace restart Redis servers with Sentinel one at a time, with the primary last. Tested with Redis 7.0.
# See "etcd, Redis and other clusters" in docs/databases.md.
#
# Copy this block to the top of your stack file. Then add `labels: *redis` to the `deploy` section of each Redis server,
# but not to the Sentinels. Replace sentinel-1 to sentinel-3 and mymaster with your own names. If your cluster uses TLS or
# passwords, add those options to redis-cli.
x-redis: &redis
  # A member is ready if it has the same replication ID as the primary, and its link to the primary is not down.
  pinnace.ready: |
    sentinel() { for s in sentinel-1 sentinel-2 sentinel-3; do redis-cli -h $$s -p 26379 sentinel "$$@" && break; done; }
    history() { redis-cli -h "$$1" info replication | grep -e master_replid: -e link_status:down; }
    own=$$(history $$PINNACE_MEMBER) && [ "$$own" = "$$(history $$(sentinel get-master-addr-by-name mymaster))" ]
  # Does nothing unless this member is the primary. Exit code 75 asks pinnace to update the other members first.
  pinnace.step-down: |
    # The Sentinel that leads a failover is the last to name the new primary, so take the one that clients ask last.
    sentinel() { for s in sentinel-3 sentinel-2 sentinel-1; do redis-cli -h $$s -p 26379 sentinel "$$@" && break; done; }
    primary() { sentinel get-master-addr-by-name mymaster | head -1; }
    own="redis-cli -h $$PINNACE_MEMBER"; old=$$(primary)
    [ "$$($$own info server | grep run_id)" = "$$(redis-cli -h "$$old" info server | grep run_id)" ] || exit 0
    [ -z "$$PINNACE_MAY_WAIT" ] || exit 75
    # Without the pause, it would acknowledge writes that the new primary never gets.
    $$own client pause 4000 write
    sentinel failover mymaster | grep -q OK && for try in $$(seq 40); do
      [ "$$(primary)" = "$$old" ] || { $$own replicaof $$(primary) 6379; $$own client kill type normal; $$own client unpause; exit; }
      sleep 0.1
    done
    $$own client unpause; exit 1
