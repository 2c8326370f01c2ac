#!/bin/sh
# Patroni, with its default timings unless LOOP_WAIT is set. The REST address is the task's IP address: Patroni
# caches names for 600 s, and with dnsrr each new task has another address.
set -eu
programs=$(echo /usr/lib/postgresql/*/bin)
if [ -e /slow/postgres ]; then
    mkdir -p /tmp/bin
    ln -sf "$programs"/* /tmp/bin
    ln -sf /slow/postgres /tmp/bin
    programs=/tmp/bin
fi
cat >/tmp/patroni.yml <<YML
scope: $SCOPE
name: $NAME
restapi:
  listen: 0.0.0.0:8008
  connect_address: $(hostname -i | cut -d' ' -f1):8008
  $([ ! -e /run/secrets/rest ] || echo "authentication: {username: patroni, password: $(cat /run/secrets/rest)}")
etcd3: {hosts: "$ETCD"}
bootstrap:
  dcs:
    loop_wait: ${LOOP_WAIT:-10}
    synchronous_mode: ${SYNCHRONOUS:-false}
    postgresql: {use_pg_rewind: true, parameters: {shared_buffers: 32MB}}
  initdb: [data-checksums, no-sync, {encoding: UTF8}]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $NAME:5432
  data_dir: /var/lib/postgresql/data/pgdata
  bin_dir: $programs
  pgpass: /tmp/pgpass
  parameters: {unix_socket_directories: /tmp}
  basebackup: {checkpoint: fast}
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
tags: {nofailover: ${NOFAILOVER:-false}}
YML
if [ "$(cat /build)" = dies-promoted ]; then
    # Its server is killed whenever it has been a primary for five seconds.
    data=/var/lib/postgresql/data/pgdata
    while sleep 1; do
        if [ -e $data/postmaster.pid ] && [ ! -e $data/standby.signal ] && sleep 5 && [ ! -e $data/standby.signal ]; then
            kill -QUIT "$(head -1 $data/postmaster.pid)" || true
        fi
    done &
fi
exec python3 -m patroni /tmp/patroni.yml
