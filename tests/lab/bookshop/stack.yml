services:
  nginx:
    image: ${NGINX}
    # The lab has no virtual addresses, and the name of a stopped task would go to the machine's resolver.
    dns: [127.0.0.1]
    ports: [{target: 80, published: "${PORT}", mode: host}]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == node-1]}
  app:
    image: ${IMAGE}
    dns: [127.0.0.1]
    healthcheck:
      test: SCRIPT_NAME=/ping SCRIPT_FILENAME=/ping REQUEST_METHOD=GET cgi-fcgi -bind -connect 127.0.0.1:9000
      interval: 2s
      start_period: 1m
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      update_config: {order: start-first}
