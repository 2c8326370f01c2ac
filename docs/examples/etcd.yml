# Labels that let pinnace restart an etcd cluster one member at a time, with the leader last. Tested with etcd 3.4.
# See "etcd, Redis and other clusters" in docs/databases.md.
#
# Copy this block to the top of your stack file. Then add `labels: *etcd` to each member's `deploy` section. If your
# cluster uses TLS or passwords, add those options to etcdctl.
#
# Start version 3.4 as `etcd --pre-vote`, which is the default from 3.5 on. Without it, a member that has just restarted
# sometimes deposes the leader, and no write succeeds until the next election.
x-etcd: &etcd
  # A JSON list runs without a shell.
  pinnace.ready: '["etcdctl", "--endpoints=$$PINNACE_MEMBER:2379", "endpoint", "health"]'
  # Does nothing unless this member is the leader. Exit code 75 asks pinnace to update the other members first.
  # Leave this out if the image has no shell; etcd then transfers the leadership as it stops.
  pinnace.step-down: |
    ask="etcdctl --endpoints=$$PINNACE_MEMBER:2379"
    status=$$($$ask endpoint status) || exit 1
    echo "$$status" | grep -q ', true, false,' || exit 0
    [ -z "$$PINNACE_MAY_WAIT" ] || exit 75
    $$ask move-leader $$($$ask member list | cut -d, -f1 | grep -vx $$(echo "$$status" | cut -d, -f2) | head -1)
