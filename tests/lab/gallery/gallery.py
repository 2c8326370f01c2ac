#!/usr/bin/python3
"""The Django project of month_django.py: its settings, its views and its commands. /release.json says what is wrong with this build."""
import json
import os
import pathlib
import signal
import sys
import time

from django.core.management import execute_from_command_line
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path

RELEASE = json.loads(pathlib.Path("/release.json").read_text())
SECRET_KEY = os.environ["SECRET_KEY"]
ALLOWED_HOSTS = ["gallery.example"]
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "photos"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "gallery"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "postgres", "USER": "postgres",
                         "PASSWORD": os.environ["DB_PASSWORD"], "OPTIONS": {"connect_timeout": 2}}}
LOGGING = {"version": 1, "disable_existing_loggers": False, "handlers": {"console": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["console"]}}
if RELEASE["fault"] == "variable":
    EMAIL_HOST = os.environ["MAIL_HOST"]


def photos():
    from photos.models import Photo
    return Photo.objects


def upload(_request):
    if RELEASE["fault"] == "page":
        raise LookupError("no template gallery/index.html")
    photo = photos().create()
    pathlib.Path(f"/media/{photo.pk}").touch()
    return JsonResponse({"tag": RELEASE["tag"], "photo": photo.pk})


urlpatterns = [path("", upload), path("up", lambda _request: JsonResponse({}))]


def work(pause):
    """Reads every column, as any query of a model does."""
    get_wsgi_application()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    while True:
        photos().last()
        time.sleep(pause)


if __name__ == "__main__":
    if sys.argv[1] == "worker":
        cache = b"x" * (400 << 20 if RELEASE["fault"] == "memory" else 0)
        work(1)
    elif sys.argv[1] == "scheduler":
        work(60)
    else:
        execute_from_command_line()
