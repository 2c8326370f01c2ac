"""The images of month_django.py: Debian's Django with gunicorn, and the proxy in front of it."""
import hashlib
import json
import pathlib

from debian_images import cached
from shop.builds import NGINX, make_system, push

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = ["python3-django", "gunicorn", "python3-psycopg2", "curl", "dash", "coreutils", "libc-bin", "netbase"]
START = """#!/bin/sh -e
/app/gallery.py migrate --noinput
exec gunicorn --bind :8000 --chdir /app 'django.core.wsgi:get_wsgi_application()'
"""
MIGRATION = """from django.db import migrations, models
class Migration(migrations.Migration):
    dependencies = {earlier!r}
    operations = [migrations.RunSQL({sql!r}), migrations.{operation}]
"""


def proxy(service: str) -> str:
    settings = NGINX.replace("set $api api;", f"set $api {service}; proxy_set_header Host gallery.example;")
    return push("edge", service, {"etc/nginx/nginx.conf": settings}, Cmd=["nginx"])


def app(message: str, schema: int, fault: str = "", sql: str = "select 1") -> str:
    """Pushes the commit with this message, and returns its image. Migration N adds the column cN; the last one also runs `sql`."""
    tag = hashlib.sha1(message.encode()).hexdigest()
    fields = "".join(f"    c{number} = models.IntegerField(null=True)\n" for number in range(1, schema + 1))
    files = {"start": START, "app/gallery.py": (HERE / "gallery.py").read_text(), "release.json": json.dumps({"tag": tag, "fault": fault}),
             "app/photos/__init__.py": "", "app/photos/migrations/__init__.py": "",
             "app/photos/models.py": f"from django.db import models\nclass Photo(models.Model):\n{fields}"}
    for number in range(schema + 1):
        operation = f"AddField('photo', 'c{number}', models.IntegerField(null=True))"
        files[f"app/photos/migrations/{number:04}_step.py"] = MIGRATION.format(
            earlier=[("photos", f"{number - 1:04}_step")] if number else [], sql=sql if number == schema else "select 1",
            operation=operation if number else "CreateModel('Photo', [('id', models.AutoField(primary_key=True))])")
    system = cached("gallery", lambda work, into: make_system(work, into, PACKAGES))
    image: str = push("gallery", tag, files, system, Cmd=["/start"])
    return image
