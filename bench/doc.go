// Bench measures our server beside the real redis-server, on this machine and
// in the same run, and writes docs/benchmarks.md.
//
//	go run ./bench                        everything, about an hour
//	go run ./bench -quick                 few rounds of few commands, about two minutes
//	go run ./bench -only '^GET/'          some rows; names are as in the tables
//	go run ./bench -only memory -rounds 1
//	go run ./bench -only '^app/' -server redis8=/path/to/redis-server
//
// The figure that matters is the server's CPU time per command. It is read
// from the kernel's clock of the process (nanoseconds, ended threads
// included) before and after a run of redis-benchmark, so neither the load
// generator nor a waiting server disturbs it.
//
//	core 0             core 1
//	+--------+  unix   +-----------------+
//	| server | <-----> | redis-benchmark |     one server works at a time,
//	+--------+ socket  +-----------------+     the other one sleeps
//
// A round runs both servers one after the other, the order turned at each
// round. The ratio of a row is the median of the rounds' own ratios: what
// disturbs the machine for longer than a round disturbs both alike.
//
// The rows app/... are dialogues as applications lead them: job queues, sessions, chats. There the servers have all
// cores and their default settings, and what a client waits for matters as much as CPU.
//
// The rows values/... are large values, a full cache and many keys: what shows only with size.
//
// The rows quiet/... are servers with little to do, as most are.
//
// The rows floor/... compare with a server that only reads and writes: what the kernel costs, which no server can
// avoid. The rows time/... are commands that run for long, from one client; pause/... is what a second client waits for
// meanwhile, save/... what files cost.
//
// The rows vectors/... are vector sets, which Redis has since version 8: -server names such a server. It also
// names one with search for the rows search/...: FT.SEARCH, and what an index costs.
package main
