"""The images of month.py: Debian's nginx and PostgreSQL, and the application with its migrations for Alembic."""
import json
import os
import pathlib

from debian_images import cached, layer_of, pack, put_image, unpack
from registry import registry

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = ["postgresql", "nginx", "alembic", "python3-psycopg2", "curl", "dash", "coreutils", "libc-bin", "netbase"]
# Like the official image, it listens only some time after its start.
POSTGRES = """#!/bin/sh -e
PATH=$PATH:$(echo /usr/lib/postgresql/*/bin)
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --no-sync --pwfile /tmp/password
    echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
fi
sleep 20
exec postgres -h '*' -k /tmp -c jit=off
"""
NGINX = """daemon off; user root; pid /tmp/pid; error_log stderr; events {}
http { access_log off; resolver 127.0.0.11 valid=1s ipv6=off; proxy_connect_timeout 1s;
    server { listen 80; location / { set $api api; proxy_pass http://$api:8000; } } }
"""
ALEMBIC = """import os, sqlalchemy
from alembic import context
with sqlalchemy.create_engine(os.environ["DATABASE_URL"]).connect() as connection:
    context.configure(connection=connection)
    with context.begin_transaction():
        context.run_migrations()
"""


def make_system(work, into, packages=PACKAGES):
    root = work / "root"
    unpack(root, work / "debs", packages)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\npostgres:x:999:\n")
    (root / "var/lib/postgresql/data").mkdir(parents=True, mode=0o700)
    os.chown(root / "var/lib/postgresql/data", 999, 999)
    pack(root, into / "layer.tar")


def push(name, tag, files, system=None, **settings):
    to = registry(os.environ["PINNACE_LAB_REGISTRY"])
    top = layer_of({path: text.encode() for path, text in {**files, "build": tag}.items()})
    variables = ["PATH=/usr/local/bin:/usr/bin:/usr/sbin", "LANG=C.UTF-8", "PGDATA=/var/lib/postgresql/data"]
    put_image(to, f"month/{name}", tag, [system or cached("shop", make_system)], top, {"Env": variables, **settings})
    return f"{to.host}/month/{name}:{tag}"


def postgres(tag):
    return push("postgres", tag, {"start": POSTGRES}, User="postgres", Cmd=["/start"], StopSignal="SIGINT")


def nginx():
    return push("nginx", "1.22.1", {"etc/nginx/nginx.conf": NGINX}, Cmd=["nginx"])


def app(tag, schema, fault="", sql="select 1"):
    """Migration N adds the column cN; the last one also runs `sql`."""
    files = {"usr/local/bin/shop": (HERE / "shop.py").read_text(), "release.json": json.dumps({"tag": tag, "schema": schema, "fault": fault}),
             "alembic.ini": "[alembic]\nscript_location = /migrations\n", "migrations/env.py": ALEMBIC}
    for number in range(1, schema + 1):
        statements = f"create table if not exists orders (id serial); {sql if number == schema else ''}; alter table orders add c{number} int"
        earlier = str(number - 1) if number > 1 else None
        files[f"migrations/versions/{number}.py"] = (
            f"from alembic import op\nrevision = '{number}'\ndown_revision = {earlier!r}\ndef upgrade():\n    op.execute({statements!r})\n")
    return push("shop", tag, files)
