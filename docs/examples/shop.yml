# A stack with a database and a migration. docs/deploy.md explains it.
#
# A deploy updates `db`, runs `migrate`, and then updates `api` and `worker`.
# `proxy` is updated after `api`, and the daily `report` is updated last.

x-app: &app
  image: ghcr.io/acme/shop:${TAG}
  environment:
    DATABASE_URL: postgresql://postgres:${DB_PASSWORD}@db/postgres
  depends_on: [migrate]

services:
  db:
    image: postgres:17.5
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["data:/var/lib/postgresql/data"]
    deploy:
      placement: {constraints: [node.hostname == node-1]}
  migrate:
    <<: *app
    command: alembic upgrade head
    depends_on: [db]
    deploy:
      labels: {pinnace.workload: job}
      restart_policy: {condition: on-failure, max_attempts: 4}
  api:
    <<: *app
    command: shop api
    healthcheck: {test: "curl -f localhost:8000/health", interval: 3s, retries: 5}
    deploy:
      replicas: 2
      update_config: {order: start-first}
  worker:
    <<: *app
    command: shop worker
    deploy:
      replicas: 1
  report:
    <<: *app
    command: shop report
    deploy:
      restart_policy: {delay: 24h}
  proxy:
    image: ghcr.io/acme/proxy:1.0
    depends_on: [api]
    ports: [{target: 80, published: 8080, mode: host}]
    deploy:
      mode: global

volumes:
  data:
