"""Tests a current redis-py with commands and options newer than Redis 7.0, against the server on the given port.

Exits with code 1 and a traceback at the first failure. Commands that the server lacks are skipped and listed.
"""

import sys
import time

import redis
from redis.cache import CacheConfig
from redis.commands.core import HashDataPersistOptions


def field_ttls(r):
    assert r.hset("h", mapping={"a": "1", "b": "2", "c": "3"}) == 3
    assert r.hexpire("h", 100, "a", "absent") == [1, -2]
    assert r.hexpire("h", 50, "a", gt=True) == [0]
    expires, stays = r.httl("h", "a", "b")
    assert 50 < expires <= 100 and stays == -1
    assert r.hpersist("h", "a", "b") == [1, -1]
    assert r.hpexpireat("h", 4_000_000_000_000, "b") == [1]
    assert r.hexpiretime("h", "b") == [4_000_000_000]
    assert r.hsetex("h", mapping={"d": "4", "e": "5"}, ex=100, data_persist_option=HashDataPersistOptions.FNX) == 1
    assert r.hsetex("h", "d", "6", data_persist_option=HashDataPersistOptions.FNX) == 0
    assert r.hgetex("h", "d", "e", persist=True) == [b"4", b"5"]
    assert r.httl("h", "d", "e") == [-1, -1]
    assert {k for k in r.hscan_iter("h", no_values=True)} == {b"a", b"b", b"c", b"d", b"e"}
    assert r.hpexpire("h", 1, "a", "b", "c") == [1, 1, 1]
    while r.hexists("h", "c"):
        time.sleep(0.001)
    assert r.hgetall("h") == {b"d": b"4", b"e": b"5"}


def field_removal(r):
    r.hset("h", mapping={"a": "1", "b": "2"})
    assert r.hgetdel("h", "a", "absent", "b") == [b"1", None, b"2"]
    assert not r.exists("h")


def streams(r):
    r.xgroup_create("s", "g", mkstream=True)
    ids = [r.xadd("s", {"n": i}) for i in range(4)]
    assert len(r.xreadgroup("g", "c", {"s": ">"}, count=3)) == 1
    # redis-py 6.1 has no methods for these commands.
    assert r.execute_command("XACKDEL", "s", "g", "DELREF", "IDS", 2, ids[0], "1-1") == [1, -1]
    assert r.execute_command("XDELEX", "s", "ACKED", "IDS", 1, ids[1]) == [2]
    assert r.execute_command("XDELEX", "s", "DELREF", "IDS", 1, ids[1]) == [1]
    assert r.xpending("s", "g")["pending"] == 1
    assert r.xlen("s") == 2


def bits(r):
    r.set("x", b"\x0f")
    r.set("y", b"\x3c")
    assert r.bitop("DIFF", "d", "x", "y") == 1
    assert r.get("d") == b"\x03"


def ranks(r):
    r.zadd("z", {"a": 1, "b": 2.5})
    rank, score = r.zrank("z", "b", withscore=True)
    assert (rank, float(score)) == (1, 2.5)


def caching(r):
    """Another client's write invalidates the client-side cache."""
    with redis.Redis(port=port, protocol=3, cache_config=CacheConfig()) as cached:
        r.set("k", "old")
        assert cached.get("k") == b"old"
        assert cached.get_cache().size == 1
        r.set("k", "new")
        until = time.monotonic() + 60
        while cached.get("k") != b"new":
            assert time.monotonic() < until, "the value is never invalidated"


port = int(sys.argv[1])
parts = [  # each with a command that came with it
    ("hpexpire", field_ttls), ("hgetdel", field_removal), ("xackdel", streams), ("xackdel", bits), ("zrank", ranks), ("hello", caching),
]
for protocol in (2, 3):
    with redis.Redis(port=port, protocol=protocol, client_name="interop") as client:
        known = {name.lower() for name in client.command_list()}
        for command, part in parts:
            client.flushall()
            if command.encode() in known:
                part(client)
            else:
                print("no", command)
