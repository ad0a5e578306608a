package backup

// The subcommands that read a repository exit with 0 on success, 1 on failure and 2 for a wrong command line. With
// --json, they print the following to standard output, with times in RFC 3339 and positions as strings:
//
//	list     {"ranges": [{"shard", "from", "to", "first", "last", "bases", "bytes"}],
//	         "gaps": [{"shard", "from", "to"}], "objects", "bytes"}
//	log      one line for each command: {"time", "shard", "position", "transaction", "db", "command": [...]}
//	restore  {"time", "positions": [...], "keys", "expired", "digest", "output" or "target"}
//	verify   {"objects", "bytes", "problems": [...], "restores": [as for restore]}
//
// A failure prints {"error": "..."} instead, except that verify lists what it finds in "problems". The digest is that
// of DEBUG DIGEST at the position, before --match, --db and --shift-ttl apply, and is computed only with --digest.

const positionHelp = `A POSITION is REPLICATION-ID:OFFSET, as printed by "redis-backup log". The state before it is what the server
held when INFO showed these as master_replid and master_repl_offset. A position inside a command or a transaction
stands for the start of that command or transaction.
A TIME is in RFC 3339, such as 2026-12-28T14:05:00Z, or a duration before now, such as 15m.
`

const readOptions = `  --identity FILE    Decrypt with the age keys in FILE. May be repeated.
  --json             Print the result as JSON.
`

const listUsage = `Usage: redis-backup list [options] REPOSITORY

Shows the time ranges that can be restored, the gaps between them, and their sizes. It needs no key.

  --json             Print the result as JSON.
`

const logUsage = `Usage: redis-backup log [options] REPOSITORY

Shows the recorded writes with their time, position and database. These are the commands that the server sent to its
replicas: a script appears as its effects, and an expired key as DEL or UNLINK.

  --command NAME     Show only this command. May be repeated.
  --key PATTERN      Show only commands on a key that matches the glob-style pattern, and those that affect whole
                     databases, such as FLUSHALL.
  --since TIME       Start at this time.
  --until TIME       Stop at this time.
` + readOptions + "\n" + positionHelp

const restoreUsage = `Usage: redis-backup restore [options] REPOSITORY (--output FILE | --target SERVER)

Restores the latest state, or an earlier one.

  --time TIME        Restore the state at this time.
  --before POSITION  Restore the state just before the command at this position. The other shards of a cluster are
                     restored to the time of that command.
  --output FILE      Write an RDB file.
  --target SERVER    Write to a server, a Raft group or a cluster (host:port, redis://, rediss:// or a socket), or
                     to the master that Sentinel names (sentinel://host:port/master).
  --match PATTERN    Restore only keys that match the glob-style pattern.
  --db LIST          Restore only these databases. 0,5:2 restores 0 as 0 and 5 as 2.
  --shift-ttl        Give keys, hash fields and set members the time to live that they had at the restored time.
                     By default they keep their deadlines, and those that have passed since then expire.
  --replace          Overwrite the file, or keys, functions and indexes that exist in the target.
  --digest           Print the DEBUG DIGEST of the restored state, before --match, --db and --shift-ttl apply.
  --cacert FILE, --cert FILE, --key FILE, --insecure
                     TLS options for the target, as in redis-cli.
  --server PROGRAM   The redis-server that replays the backup (default: next to redis-backup, or in PATH).
` + readOptions + "\n" + positionHelp

const verifyUsage = `Usage: redis-backup verify [options] REPOSITORY

Reads and checks every object, and restores the end of every time range into a temporary server.

  --server PROGRAM   The redis-server that replays the backup (default: next to redis-backup, or in PATH).
` + readOptions
