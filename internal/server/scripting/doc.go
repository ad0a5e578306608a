// Package scripting implements the EVAL, FCALL, SCRIPT and FUNCTION commands. Package script provides the Lua
// environment. This package schedules scripts, checks and executes the commands that they call, and handles slow
// scripts. It corresponds to script.c, eval.c and functions.c in Redis.
//
// A script is key-scoped if static analysis shows that it accesses only its declared keys. Such a script locks those
// keys like an ordinary command and runs in the event loop's own interpreter. Other scripts start in the same way, but
// speculatively: if one needs more than key locks, or runs for long, its changes are rolled back (speculate.go). It
// then runs again on a coroutine, with the gate held exclusively:
//
//	event loop:  command ── run coroutine ── finished? ── reply
//	                           │                └ no: release the gate, serve others (BUSY), reacquire, resume
//	coroutine:              ... yields every millisecond after busy-reply-threshold ...
//
// The server can therefore answer SCRIPT KILL, SHUTDOWN NOSAVE and monitoring commands while a script runs, and no
// other command modifies the dataset in the meantime.
package scripting
