from django.urls import URLPattern, path

from .views import index

urlpatterns: list[URLPattern] = [path("", index, name="index")]
