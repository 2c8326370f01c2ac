x-app: &app
  image: ${IMAGE}
  environment: &environment
    DJANGO_SETTINGS_MODULE: gallery
    SECRET_KEY: not-a-secret
    DB_PASSWORD: ${DB_PASSWORD}
  # The lab has no virtual addresses, and the name of a stopped task would go to the machine's resolver.
  dns: [127.0.0.1]

services:
  db:
    image: ${DATABASE}
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["data:/var/lib/postgresql/data"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == node-1]}
  web:
    <<: *app
    networks: [default, edge]
    volumes: ["media:/media"]
    healthcheck: {test: "curl -f -H Host:gallery.example localhost:8000/up", interval: 3s, start_period: 5m}
    deploy:
      endpoint_mode: dnsrr
      labels: {pinnace.probe: "http://gallery.example:8000/up"}
      placement: {constraints: [node.hostname == node-1]}
      update_config: {order: start-first}
  worker:
    <<: *app
    command: /app/gallery.py worker
    volumes: ["media:/media"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == node-1]}
      resources: {limits: {memory: 128M}}
  scheduler:
    <<: *app
    command: /app/gallery.py scheduler
    deploy:
      endpoint_mode: dnsrr

networks:
  edge:
    external: true
    name: ${EDGE}_default

volumes:
  data:
  media:
