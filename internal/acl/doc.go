// Package acl implements Redis access control lists: users, their passwords, and the commands, keys and channels that
// each user may use. See https://redis.io/docs/management/security/acl/ and acl.c in Redis.
//
//	Users ── name ──> User ── passwords (SHA-256)
//	   │                ├──── permissions: the root selector, then one selector per (...)
//	   │                │         commands   one bit per row of the command table
//	   │                │         keys       patterns, each for reading, writing or both
//	   │                │         channels   patterns
//	   │                ▼
//	   └──── name ──> Role ── permissions
//
// A command is allowed if a single selector of the user or of its roles allows the command and all of its keys and
// channels. Whenever rules change, the package recomputes each affected user's combined list of selectors, and a flag
// that reports whether the user is unrestricted. For an unrestricted user, the per-command check only tests that flag.
//
// Rules are words such as "on", ">password", "~key:*", "+@read" and "(%R~a* +get)". A list of rules is applied
// atomically. Roles accept only the permission rules, not those for passwords, flags, limits or roles.
//
// Log is the only type with its own lock. Users and roles may be read concurrently, and are changed only while the gate
// (the global big-reader lock) is held exclusively.
//
// # Limits and rare cases
//
//   - If a command has replaced the default user's password, the saved line revokes that of requirepass with "#HASH
//     !HASH". Such a line is accepted only with that requirepass; see [Users.WithRevocation].
//   - An empty requirepass-file parameter prevents the start if nothing else gives a password. An empty file, or a
//     different value given directly, is an error too.
//   - An invalid ACL file changes nothing, and saving drops comments.
//   - SCAN with COMPLETE succeeds if its MATCH lies within one of the user's patterns. For a user with few keys,
//     RANDOMKEY may read the whole database.
//   - These commands need alldbs: FLUSHALL, TRIMSLOTS, DEBUG, SYNC, PSYNC, REPLREAD START, REPLICAOF, FAILOVER, and the
//     CLUSTER subcommands that reset a node, change its master, or move or flush slots.
//   - Under GODEBUG=fips140=only, the server uses SHA-1 only for names and checksums.
package acl
