// Package server assembles a complete server from the engine, which runs commands, and the subsystems built on it. It
// creates and starts the subsystems, loads the data, and implements shutdown.
//
// The subsystems form layers. Each name is a package, or a folder whose package comment draws its parts:
//
//	daemon   sentinelserver   server   info   admin     the process, and the commands that report on everything
//	durable           gossip          ft   labelquery   two ways to decide owners and failovers; search
//	       sharding         replication                 what they build on
//	persistence   scripting   pubsub   tracking
//	engine   listen                                     sessions, event loops and dispatch; sockets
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
//
// # Active event loops
//
// On Linux, more loops become active when one is saturated, as far as the CPU limit and other processes leave cores
// free. They retire when fewer would have sufficed for three seconds. Frequent server-wide commands, as from a busy
// BullMQ queue, keep the number at one. Subscribers, replicas and tracking clients stay on their first loop. On other
// systems, all loops are always active.
package server
