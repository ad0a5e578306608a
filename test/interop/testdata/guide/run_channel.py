"""Usage: run_channel.py publish|subscribe"""
import os
import sys

import redis

client = redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
if sys.argv[1] == "publish":
    for name in map(str.strip, sys.stdin):
        client.publish("news", name)
else:
    channel = client.pubsub(ignore_subscribe_messages=True)
    channel.subscribe("news")
    for message in channel.listen():
        print(message["data"], flush=True)
