// Package config declares, parses and rewrites the server configuration. It corresponds to config.c in Redis.
//
//	redis.conf ──┐                                       ┌──> CONFIG GET      Get
//	stdin ───────┼─ lines ─> words.Strings ─> Param.set ─┼──> CONFIG SET      Set, OnChange
//	--name value ┘             │            │            └──> CONFIG REWRITE  Rewrite
//	                           │            v
//	                           │    Config.MaxmemoryPolicy ...   typed fields, read directly
//	                           └─> Config.Directives             lines that are not parameters
//
// Each parameter is declared by one line in table_*.go, which gives its name, flags, Config field, bounds, default and
// alias. Parsing and formatting are implemented per kind: boolValue, numberValue, textValue, enumValue, or a dedicated
// type in compound.go. To add a parameter, add a field to Config and a line to the table; a test checks that their
// names match.
//
// # Reading and writing values
//
// Other packages read the fields directly. This needs no lock, because fields change only in Load, before anything else
// runs, and in Set, while the gate (the global big-reader lock) is held exclusively. A subsystem that must react to a
// change, for example by listening on another port, registers a hook with OnChange. Set stores all values and then
// calls the hooks. If a hook fails, Set restores the old values and calls the hooks again.
//
// CONFIG REWRITE updates a parameter's first line, and removes further ones. It replaces aliases, comments out obsolete
// lines, and always writes save, dir and latency-tracking-info-percentiles. Includes can be nested up to 100 levels
// deep.
//
// # Compatibility with Redis
//
// Deployment scripts and Redis's own tests depend on quirks such as these:
//
//   - An empty maxmemory value means 0.
//   - The save lines of a file accumulate, but after an include each one replaces the previous ones.
//   - CONFIG SET splits a value at single spaces, whereas files support quotes.
//   - On the command line, --save may be given without a value.
//
// These quirks are reproduced and documented where they are implemented. Error messages and rewritten files are tested
// against a real Redis server. The deliberate differences are:
//
//   - io-threads is the maximum number of event loops. Its default is chosen at startup; see AutoIoThreads.
//   - The report of an error tells an option from a line of a file, and suggests a name for a mistyped one.
//   - An include cycle is an error, whereas Redis crashes.
//   - Secrets can be in files of their own, and an empty requirepass cannot cancel an earlier one; see secret.go.
//   - Files are read with package textfile, and each on its own. Redis drops or joins some lines silently.
//   - CONFIG REWRITE appends lines in table order, whereas Redis's order is unspecified.
//   - Parameters for features that do not exist here (jemalloc, rehashing) are accepted and have no effect.
package config
