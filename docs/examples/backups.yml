# Backup commands for PostgreSQL and MariaDB. Copy the label and the backup volume into your stack file. pinnace then
# runs the command before the service's image changes. See "Back up before an update" in docs/refresh.md.
#
# Each command renames its file at the end, so that a backup which was cut short does not look complete.
#
# The command runs as the container's user, and a new volume belongs to root. That suits the official images, but not
# Bitnami's.
services:
  postgres:
    image: postgres:16
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db_password}
    secrets: [db_password]
    volumes: [postgres-data:/var/lib/postgresql/data, postgres-backups:/backups]
    deploy:
      labels:
        pinnace.backup: >-
          PGPASSWORD="$$(cat /run/secrets/db_password)"
          pg_dumpall -h $$PINNACE_MEMBER -U "$${POSTGRES_USER:-postgres}" -f /backups/dump.part
          && mv /backups/dump.part /backups/$$(date +%F-%H%M%S).sql
  mariadb:
    image: mariadb:11
    environment: {MARIADB_ROOT_PASSWORD_FILE: /run/secrets/db_password}
    secrets: [db_password]
    volumes: [mariadb-data:/var/lib/mysql, mariadb-backups:/backups]
    deploy:
      labels:
        pinnace.backup: >-
          MYSQL_PWD="$$(cat /run/secrets/db_password)"
          mariadb-dump -h $$PINNACE_MEMBER -u root --all-databases --single-transaction -r /backups/dump.part
          && mv /backups/dump.part /backups/$$(date +%F-%H%M%S).sql

volumes:
  postgres-data:
  postgres-backups:
  mariadb-data:
  mariadb-backups:

secrets:
  db_password: {external: true}
