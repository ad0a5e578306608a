"""Tests redis-py against the server on the given port. Exits with code 1 and a traceback at the first failure.

To use TLS, pass the CA, certificate and key files after the port.
"""

import re
import sys

import redis


def strings(r):
    assert r.set("s", "value") is True
    assert r.get("s") == b"value"
    assert r.get("absent") is None
    assert r.set("s", "x", nx=True) is None
    assert r.set("s", "new", get=True) == b"value"
    assert r.incrby("n", 5) == 5
    assert r.incrbyfloat("n", 0.25) == 5.25
    assert r.mset({"a": 1, "b": "two"}) is True
    assert r.mget("a", "b", "absent") == [b"1", b"two", None]
    assert r.append("s", "est") == 6
    assert r.setrange("s", 1, "XX") == 6
    assert r.getrange("s", 0, 2) == b"nXX"
    assert r.setbit("bits", 9, 1) == 0
    assert r.bitcount("bits") == 1
    assert r.bitpos("bits", 1) == 9
    assert r.bitfield("field").set("u8", 0, 200).get("u8", 0).execute() == [0, 200]
    assert r.exists("a", "b", "absent") == 2
    assert r.type("a") == b"string"
    assert r.delete("a", "b", "absent") == 2
    binary = bytes(range(256))
    r.set(binary, binary)
    assert r.get(binary) == binary
    assert r.lcs("s", "s") == b"nXXest"


def hashes(r):
    assert r.hset("h", mapping={"f1": "v1", "f2": 2}) == 2
    assert r.hget("h", "f1") == b"v1"
    assert r.hgetall("h") == {b"f1": b"v1", b"f2": b"2"}
    assert r.hmget("h", "f2", "absent") == [b"2", None]
    assert r.hincrby("h", "f2", 10) == 12
    assert r.hincrbyfloat("h", "f2", 0.5) == 12.5
    assert r.hexists("h", "f1") is True
    assert r.hlen("h") == 2
    assert sorted(r.hkeys("h")) == [b"f1", b"f2"]
    assert len(r.hrandfield("h", 2, withvalues=True)) == 4
    assert r.hdel("h", "f1", "absent") == 1
    try:
        r.get("h")
        raise AssertionError("GET of a hash was answered")
    except redis.ResponseError as e:
        assert "wrong kind of value" in str(e), e


def pipelines(r):
    with r.pipeline(transaction=False) as p:
        for i in range(1000):
            p.set(f"p{i}", i)
            p.incr(f"p{i}")
        replies = p.execute()
    assert replies[1::2] == list(range(1, 1001))


def transactions(r):
    with r.pipeline(transaction=True) as p:
        p.set("tx", 1).incr("tx")
        assert p.execute() == [True, 2]
    with r.pipeline() as p:
        p.watch("tx")
        r.set("tx", 100)
        p.multi()
        p.incr("tx")
        try:
            p.execute()
            raise AssertionError("EXEC was done after a watched key had changed")
        except redis.WatchError:
            pass


def expiry(r):
    r.set("e", "v", ex=3600)
    assert 3500 < r.ttl("e") <= 3600
    assert r.persist("e") == 1
    assert r.ttl("e") == -1
    assert r.expireat("e", 4000000000) == 1
    assert r.expiretime("e") == 4000000000
    r.pexpire("e", 1)
    while r.exists("e"):
        pass
    assert r.getdel("e") is None


def scans(r):
    r.flushall()
    wanted = {f"scan:{i}".encode() for i in range(500)}
    for k in wanted:
        r.set(k, 1)
        r.hset("fields", k, 1)
    assert set(r.scan_iter(match="scan:*", count=17)) == wanted
    assert set(r.scan_iter(_type="hash")) == {b"fields"}
    assert {k for k, _ in r.hscan_iter("fields", count=20)} == wanted


def server(r):
    info = r.info()
    assert re.fullmatch(r"\d+\.\d+\.\d+", info["redis_version"]), info["redis_version"]
    assert "used_memory" in info and "db0" in info
    assert r.config_get("maxmemory") == {"maxmemory": "0"}
    assert r.config_set("maxmemory", "100mb") is True
    assert r.config_get("maxmemory") == {"maxmemory": "104857600"}
    assert r.client_setname("py") is True
    assert any(c["name"] == "py" for c in r.client_list())
    assert r.command_count() > 0
    assert "get" in r.command()
    assert r.dbsize() == len(r.keys("*"))
    assert len(r.time()) == 2
    assert r.object("encoding", "fields") == b"listpack"
    assert isinstance(r.slowlog_get(), list)


tls = dict(zip(("ssl_ca_certs", "ssl_certfile", "ssl_keyfile"), sys.argv[2:]))
connection = redis.Redis(
    host="127.0.0.1", port=int(sys.argv[1]), single_connection_client=False, ssl=bool(tls), ssl_check_hostname=False, **tls
)
for part in (strings, hashes, pipelines, transactions, expiry, scans, server):
    part(connection)
