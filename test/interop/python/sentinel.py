"""Appends numbers to a list in Sentinel mode until it is killed, and prints those that were acknowledged. The options
match docs/guides/durability-clients.md, except for shorter timeouts.

Usage: sentinel.py NAME PASSWORD HOST:PORT...
"""
import itertools
import sys
import time

import redis

name, password, *addresses = sys.argv[1:]
sentinels = [(host, int(port)) for host, port in (address.split(":") for address in addresses)]
options = {"password": password, "socket_timeout": 0.5}
client = redis.Sentinel(sentinels, sentinel_kwargs=options, **options).master_for(name)

for n in itertools.count():
    try:
        client.rpush("redis-py", n)
        print(n, flush=True)
    except redis.RedisError as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.005)
