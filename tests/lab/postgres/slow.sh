#!/bin/sh
# A PostgreSQL that needs 90 s to start. Patroni also runs the program to ask for its version and its settings.
[ "$1" != -D ] || case "$*" in *" -C "*) ;; *) sleep 90 ;; esac
exec /usr/lib/postgresql/*/bin/postgres "$@"
