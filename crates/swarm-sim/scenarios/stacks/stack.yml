version: "3.8"
services:
  web:
    image: registry.demo.example/shop/web:1.31.0
    environment:
      CACHE_SECONDS: 300
    deploy:
      replicas: 2
      resources:
        limits: {memory: 512M}
  stats:
    image: registry.demo.example/metrics/board:11.1.0
networks:
  default: {external: true, name: shop_default}
