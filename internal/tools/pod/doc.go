// Package pod implements redis-pod, which does for the Helm chart's pods what start scripts do in an image with a
// shell. It is the container's first process, and runs redis-server as its child:
//
//	prepare   wait until it is safe to start, and choose the server's role
//	tend      once a second: repair what is wrong, and decide whether the pod is ready
//	leave     on SIGTERM: hand over, and only then stop the server
//
// There is no coordinator, and no access to the Kubernetes API. Each pod knows the names of all pods, asks their
// servers, and acts for itself. The pods log in to each other as the user "node", whose password is independent of the
// clients' password, so old and new pods work together while that one changes.
//
// That password is an administrator's, and the join token of a Raft group, so it goes only to a host that has proved
// that it knows it. Each pod is the end of a tunnel to its own server (package tunnel), and pod.dial reaches no other
// server in another way. The servers and Sentinels cannot use the tunnels, and log in as users with few permissions.
//
// Three alternatives were rejected. A mere challenge instead of the tunnels could be relayed by a host in the middle.
// Joining over the Raft bus would cover neither the jobs nor the other modes. Annotations cannot identify a pod's
// files, because a ConfigMap changes under the pod with a delay.
//
// The servers themselves decide which of them has the best data (see docs/internals/deployment.md). A pod
// steps in where a server cannot know of the others: a master with an empty volume does not start while another server
// may have the data, and a replica gives a master that is restarting too some time to return.
//
// The servers have no configuration file that they could rewrite, and a Sentinel's file is generated again at each
// start. Changed settings therefore take effect with the next restart. What no restart may change is left to two jobs.
// Before an upgrade or a rollback, "redis-pod shrink" moves the slots and the votes away from the pods that will be
// removed. Afterwards, "redis-pod apply" gives new shards their slots, and Raft groups their users and settings.
//
// # Details
//
//   - Consecutive pods form a shard of a cluster. The shards of a durable cluster are the StatefulSets NAME, NAME-s2
//     and so on.
//   - A master that returns with an empty volume becomes a replica of the pod that has the data, even if too few
//     masters are left for an election. A restarted replica waits for its master for up to a minute with Sentinel, and
//     indefinitely in a cluster.
//   - Each Sentinel's pod passes up to 3,000 connections of the service NAME-master.
//   - The chart sets repl-backlog-size to about a twentieth of maxmemory. If appendonly is turned off, its files are
//     renamed to appendonlydir.outdated-1. If a group grows onto the volume of a removed pod, the old files are renamed
//     to raft.removed-1. Both can be deleted.
//   - "redis-pod accept" overrides the check of the values that must not change under a volume. That check cannot keep
//     another tool from changing the Service.
package pod
