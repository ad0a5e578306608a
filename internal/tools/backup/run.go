package backup

import "context"

const runUsage = `Usage: redis-backup run [options] SOURCE REPOSITORY

Follows SOURCE as a replica does, and stores snapshots (bases) and every write in REPOSITORY. SIGTERM stops it after
everything is stored. The next run continues where this one stopped, if the server's backlog allows.

SOURCE is host[:port], a Unix socket, redis://[[user:]password@]host[:port] (rediss:// for TLS) or
sentinel://host:port[,...]/master. Any node of a Raft group or a cluster stands for all of it. The password can also be
set in REDIS_BACKUP_SOURCE_PASSWORD. REPOSITORY is a directory or s3://bucket/prefix.

  --retain DURATION         Keep what is needed to restore any time this far back, such as 36h or 30d (default: 7d).
                            0 keeps everything.
  --base-interval DURATION  Take a base this often, and whenever the log has outgrown the last one (default: 1d).
  --recipient KEY           Encrypt to this age public key, or to the keys in this file. May be repeated.
  --spool DIRECTORY         Where data waits for the repository (default: in the user's cache directory).
  --spool-limit SIZE        Stop following while this much is waiting (default: 1gb).
  --metrics ADDRESS         Serve Prometheus metrics at http://ADDRESS/metrics.
  --cacert FILE, --cert FILE, --key FILE, --insecure
                            TLS options, as in redis-cli.
  --json                    Write the log as JSON lines.
`

func runCommand(ctx context.Context, in *invocation) error {
	_, err := in.parse("SOURCE", "REPOSITORY")
	return err
}
