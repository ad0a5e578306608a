"""Runs rounds of mixed commands in cluster mode with default options until it is killed. It prints a line for each
round: "ok", or else the error. See resharding_test.go, which has the same round for go-redis.

Usage: resharding.py PASSWORD HOST:PORT
"""
import itertools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis

TAGS = 50

password, address = sys.argv[1:]
host, port = address.split(":")
# When a client of redis-py 6.1 reloads the slots, it closes its connections to one node, even those in use.
# Waiting therefore needs clients of its own.
client, waiter, listener = (redis.RedisCluster(host=host, port=int(port), password=password) for _ in range(3))
background = ThreadPoolExecutor()
subscriber = listener.pubsub()
subscriber.subscribe("redis-py")
subscriber.get_message(timeout=None)


def expect(got, want):
    assert got == want, f"got {got}, want {want}"


def increment_twice(pipeline, key):
    pipeline.incr(key)
    pipeline.incr(key)
    return pipeline.execute()


def run_round(n):
    tag, visits, text = f"{{redis-py{n % TAGS}}}", n // TAGS, str(n).encode()
    popped = background.submit(waiter.blpop, [tag + "list"])
    expect(client.append(tag + "string", "x"), visits + 1)
    expect(client.get(tag + "string"), b"x" * (visits + 1))
    expect(client.hincrby(tag + "hash", "field"), visits + 1)
    expect(increment_twice(client.pipeline(), tag + "pipeline"), [2 * visits + 1, 2 * visits + 2])
    expect(increment_twice(client.pipeline(transaction=True), tag + "multi"), [2 * visits + 1, 2 * visits + 2])
    expect(client.eval("return redis.call('INCR', KEYS[1])", 1, tag + "script"), visits + 1)
    client.publish("redis-py", text)
    expect(subscriber.get_message(timeout=None)["data"], text)
    client.rpush(tag + "list", text)
    expect(popped.result()[1], text)


for n in itertools.count():
    try:
        run_round(n)
        print("ok", flush=True)
    except Exception as error:
        print(repr(error), flush=True)
    time.sleep(0.005)
