// Package interop tests the server with common clients: go-redis, redis-py, ioredis, node-redis, and Debian's redis-cli
// and redis-benchmark.
//
// The job queues BullMQ, Sidekiq and asynq implement their logic in Lua scripts. Their tests take jobs through every
// possible state.
//
// Each client program also runs against Redis, which validates its expectations: Redis 7.0, or Redis 8 for newer
// commands. The expected output of redis-cli is not stored; it must be the same for both servers.
//
// Other tests run the clients in Sentinel mode through the failovers of a Raft group.
//
// TestFrameworkGuide runs the job queues and web sessions of docs/guides/frameworks.md through redis-relay, while nodes
// fail. test/install-frameworks installs those in Python and Ruby.
//
// LangChain, LangGraph and redis-om exercise search. Their programs are in a separate directory, frameworks/, because
// they require an older node-redis.
//
// The tests install the Node.js modules into a temporary directory with npm, using the package-lock.json next to the
// programs.
package interop
