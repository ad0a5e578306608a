// Package kubernetes contains example Kubernetes manifests and a test that runs their commands locally:
//
//	server.yaml     a single server with persistence
//	sentinel.yaml   a master, two replicas and three Sentinels
//	group.yaml      a Raft group of three nodes (the durable mode)
//	cluster.yaml    a cluster of three masters with one replica each
package kubernetes
