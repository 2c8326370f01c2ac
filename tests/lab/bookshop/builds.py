"""The images of month_php.py: Debian's Laravel with php-fpm, and nginx in front of it."""
import hashlib
import json
import pathlib

from debian_images import cached
from shop.builds import make_system, push

HERE = pathlib.Path(__file__).resolve().parent
# php-fpm would otherwise bring all of systemd. `unpack` runs Python.
PACKAGES = ["php8.2-fpm", "php8.2-sqlite3", "php-laravel-framework", "libfcgi-bin", "nginx", "systemd-standalone-tmpfiles", "python3",
            "dash", "coreutils", "libc-bin", "netbase"]
EXTENSIONS = ["ctype", "iconv", "intl", "mbstring", "pdo", "pdo_sqlite", "tokenizer"]
PHP = "zend_extension=opcache\ndisplay_errors=off\n" + "".join(f"extension={name}\n" for name in EXTENSIONS)
START = """#!/bin/sh -e
mkdir -p /app/bootstrap/cache
touch /tmp/orders.sqlite
exec php-fpm8.2 --allow-to-run-as-root
"""
LONG_ACCESS_LOG = """access.format = '%R - %u %t "%m %{REQUEST_URI}e" %s %{milli}d %{kilo}M %C%%'\n"""


def system() -> pathlib.Path:
    return cached("bookshop", lambda work, into: make_system(work, into, PACKAGES))


def nginx() -> str:
    image: str = push("bookshop-nginx", "1.22.1", {"etc/nginx/nginx.conf": (HERE / "nginx.conf").read_text()}, system(), Cmd=["nginx"])
    return image


def app(message: str, features: set[str]) -> str:
    """Pushes the commit with this message, and returns its image."""
    tag = hashlib.sha1(message.encode()).hexdigest()
    pool = (HERE / "php-fpm.conf").read_text() + (LONG_ACCESS_LOG if "long-access-log" in features else "")
    files = {"start": START, "release.json": json.dumps({"tag": tag, "features": sorted(features)}),
             "etc/php/8.2/fpm/php.ini": PHP, "etc/php/8.2/fpm/php-fpm.conf": pool,
             "app/public/index.php": (HERE / "index.php").read_text(), "app/routes.php": (HERE / "routes.php").read_text()}
    image: str = push("bookshop", tag, files, system(), Cmd=["/start"], StopSignal="SIGQUIT")
    return image
