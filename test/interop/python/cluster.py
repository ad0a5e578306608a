"""Appends numbers to a list in cluster mode until it is killed, and prints those that were acknowledged. The options
match docs/guides/durability-clients.md, except for shorter timeouts.

Usage: cluster.py PASSWORD HOST:PORT...
"""
import itertools
import sys
import time

import redis
from redis.cluster import ClusterNode

password, *addresses = sys.argv[1:]
nodes = [ClusterNode(host, int(port)) for host, port in (address.split(":") for address in addresses)]
client = redis.RedisCluster(startup_nodes=nodes, password=password, socket_timeout=1)

for n in itertools.count():
    try:
        client.rpush("redis-py", n)
        print(n, flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.005)
