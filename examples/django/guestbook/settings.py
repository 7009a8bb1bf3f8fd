import os
from typing import Any

import dj_database_url
import pymysql
from django.core.exceptions import ImproperlyConfigured

# PyMySQL needs no C compiler. With mysqlclient installed instead, remove this line.
pymysql.install_as_MySQLdb()


def required(name: str) -> str:
    value = os.environ.get(name, "").strip()
    if not value:
        raise ImproperlyConfigured(f"Set the environment variable {name}. See README.md.")
    return value


# Connections stay open and are not health-checked: the gateway keeps them through failovers.
DATABASES: dict[str, Any] = {
    "default": dj_database_url.parse(required("DATABASE_URL"), conn_max_age=600),
}

SECRET_KEY: str = required("DJANGO_SECRET_KEY")
ALLOWED_HOSTS: list[str] = ["localhost", "127.0.0.1"]
ROOT_URLCONF: str = "guestbook.urls"
TIME_ZONE: str = "UTC"

INSTALLED_APPS: list[str] = [
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.sessions",
    "guestbook",
]
MIDDLEWARE: list[str] = [
    "django.middleware.security.SecurityMiddleware",
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.common.CommonMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
TEMPLATES: list[dict[str, Any]] = [
    {"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True},
]

# By default, Django prints errors only with DEBUG.
LOGGING: dict[str, Any] = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"stderr": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["stderr"], "level": "ERROR"},
}
