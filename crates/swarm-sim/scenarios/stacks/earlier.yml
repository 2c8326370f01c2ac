version: "3.8"
services:
  web:
    image: registry.demo.example/shop/web:1.29.4
    environment:
      CACHE_SECONDS: 60
    deploy:
      replicas: 2
      resources:
        limits: {memory: 256M}
  stats:
    image: registry.demo.example/metrics/board:11.1.0
networks:
  default: {external: true, name: shop_default}
