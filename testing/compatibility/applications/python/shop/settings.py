from typing import Any

import dj_database_url

DATABASES: dict[str, Any] = {"default": dj_database_url.config()}
INSTALLED_APPS: list[str] = ["django.contrib.auth", "django.contrib.contenttypes", "shop"]
