// Package server assembles a complete server from the engine, which runs commands, and the subsystems built on it. It
// creates and starts the subsystems, loads the data, and implements shutdown.
//
// These are the main subsystems, from the highest layer to the lowest:
//
//	info            INFO, MEMORY, LATENCY, SLOWLOG and the metrics endpoint
//	admin           ACL, CLIENT, COMMAND, CONFIG and DEBUG
//	cutover         the change of owner that ends an atomic slot migration
//	clusternode     this server as a node of a cluster
//	slotmigration   moving the keys of slots
//	replica         the replica side of replication
//	master          the master side of replication
//	raftnode        this server as a node of a Raft group
//	scripting       scripts and functions
//	ft              full-text and vector search
//	persistence     RDB snapshots, the AOF, and loading
//	keymigration    MIGRATE
//	tracking        client-side caching
//	pubsub          publish/subscribe
//	engine          sessions, event loops and command dispatch
//	dataset         the parts of the dataset that are not keys
//	changelog       the change log
//	listen          listening sockets and admission of connections
//
// A subsystem imports only lower layers. To be notified of an event in the engine, such as the end of an event loop's
// turn, it registers a callback in [engine.Engine].Hooks when it is created.
//
// # Startup
//
// The order is New, Start (which begins to listen), and LoadData. Until LoadData has finished, the server is loading:
// commands get the LOADING error, signals end the process without saving, and the RDB file and the AOF are not
// overwritten. Code that reads, saves or evicts data must check [engine.Engine.Loading] first.
//
// # Shutdown
//
// SIGTERM and SIGINT only record a request (ScheduleShutdown). The cron carries it out later, and until then
// SHUTDOWN ABORT can cancel it. No commands run after the final save.
package server
