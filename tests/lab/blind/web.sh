#!/bin/sh
# The program of the image `web`.
cat >/tmp/nginx.conf <<CONF
daemon off;
user root;
pid /tmp/nginx.pid;
events {}
http { access_log /dev/stdout; server { listen 80; location / { proxy_pass $UPSTREAM; proxy_connect_timeout 2s; } } }
CONF
exec nginx -e stderr -c /tmp/nginx.conf
