apiVersion: v2
name: vermilion
description: A Redis-compatible server, alone, with Sentinel, as a Raft group that loses no acknowledged write, or as a cluster
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.30.0-0"
keywords: [redis, valkey, cache, database, raft]
