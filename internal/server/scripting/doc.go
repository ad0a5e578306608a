// Package scripting implements the EVAL, FCALL, SCRIPT and FUNCTION commands. Package script provides the Lua
// environment. This package schedules scripts, checks and executes the commands that they call, and handles slow
// scripts. It corresponds to script.c, eval.c and functions.c in Redis.
//
// Most scripts start with a parallel run (parallel.go): they lock their declared keys like an ordinary command, and run
// in the event loop's own interpreter. Every command that they call is checked against the locks that they hold. A
// speculative run (speculate.go) keeps an undo log, and can lock more keys. A key-scoped run (keyscoped.go) saves that
// cost, for a script that static analysis expects to be short and to keep to its keys. If a run needs more than it has,
// or takes long, it is abandoned. The script then runs again on a coroutine, with the gate held exclusively:
//
//	event loop:  command ── run coroutine ── finished? ── reply
//	                           │                └ no: release the gate, serve others (BUSY), reacquire, resume
//	coroutine:              ... yields every millisecond after busy-reply-threshold ...
//
// The server can therefore answer SCRIPT KILL, SHUTDOWN NOSAVE and monitoring commands while a script runs, and no
// other command modifies the dataset in the meantime.
//
// A key-scoped run has no undo log, so it ends with an error if it is abandoned after a write. The static analysis
// only chooses the kind of run: a mistake in it can make a script fail, but cannot break the locking
// (hostile_test.go).
//
// While a script is suspended, the condition engine.ScriptBusy is set. All code that would change data checks it, so
// no key expires or is evicted, and no snapshot starts.
//
// # Which scripts run in parallel
//
// A script is key-scoped if it names its commands with literals, takes its keys from KEYS, defines no functions, and
// uses no variables of its library. Each command must have its keys at fixed positions and use them all alike, or be
// TIME or PUBLISH. Its loops must not be nested, and must run over its arguments or a constant range, up to about 200
// commands.
//
// A speculative run is abandoned if it:
//
//   - changes a value of more than 16 KB or about 64 separately stored elements, or more than 128 keys;
//   - reads a value with expiring elements, or could deadlock on an undeclared key;
//   - calls a command that is not in undoableCommands, or uses math.random, redis.log or a setting of cjson;
//   - computes for more than a few milliseconds, or spends 100 ms in commands.
//
// Until then, SCRIPT KILL replies NOTBUSY, and statistics can count the first commands twice. No speculative run is
// tried with CLIENT TRACKING, MONITOR or subkey notifications, or on a writable replica. No script runs in parallel
// inside MULTI, or with more than 1,000 arguments. Functions do not with lua-enable-deprecated-api, or once they have
// modified a variable of their library.
//
// SCRIPT KILL also ends a synchronous debugging session. Scripts in an AOF of Redis 6 or older are executed when it is
// loaded.
package scripting
