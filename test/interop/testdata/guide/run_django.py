"""Makes a request for each line of input, which must find what the previous one stored in the session and the cache."""
import sys

import django
from django.conf import settings
from django.core.cache import cache
from django.http import JsonResponse
from django.test import Client
from django.urls import path

import settings as guide


def swap(request, name):
    previous = [request.session.get("name"), cache.get("name")]
    request.session["name"] = name
    cache.set("name", name, timeout=None)
    return JsonResponse(previous, safe=False)


urlpatterns = [path("<name>", swap)]
settings.configure(
    ALLOWED_HOSTS=["testserver"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="secret",
    **{name: value for name, value in vars(guide).items() if name.isupper()},
)
django.setup()

browser, previous = Client(), None
for name in map(str.strip, sys.stdin):
    found = browser.get("/" + name).json()
    assert found == [previous, previous], (found, previous)
    previous = name
    print(name, flush=True)
