package backup

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
)

// This file has what the subcommands that read a repository share. With --json, they print the following, with times
// in RFC 3339 and positions as strings:
//
//	list     {"ranges": [{"shard", "from", "to", "first", "last", "bases", "bytes", "abandoned", "inexact"}],
//	         "gaps": [{"shard", "from", "to"}], "objects", "bytes"}
//	log      one line for each command: {"time", "shard", "position", "transaction", "db", "command": [...]}
//	restore  {"time", "positions": [...], "keys", "expired", "digest", "warnings": [...], "output" or "target"}
//	verify   {"objects", "bytes", "problems": [...], "restores": [as for restore]}
//
// A failure prints {"error": "..."} instead, except that verify lists what it finds in "problems".

const positionHelp = `
A POSITION is REPLICATION-ID:OFFSET, as printed by "redis-backup log". The state before it is what the server held
when INFO showed these as master_replid and master_repl_offset. A position inside a command or a transaction stands
for the start of that command or transaction.
A TIME is in RFC 3339, such as 2026-12-28T14:05:00Z, or a duration before now, such as 15m or 2d.
`

const readOptions = `  --identity FILE    Decrypt with the age keys in FILE. May be repeated.
  --json             Print the result as JSON.
`

const serverOption = `  --server PROGRAM   Vermilion's redis-server, which replays the backup
                     (default: the one next to redis-backup, or in PATH).
  --compress-values  Replay with value-compression, for data that fits into memory only when it is compressed.
  --json-auto-create-deep-paths yes|no
                     The setting of a source that runs Redis 8.12 or later.
`

// openRepository adds --identity to the flags, parses the command line, and opens the repository that it names.
func (in *invocation) openRepository() (*repository.Repository, error) {
	var identities []string
	in.flags.Func("identity", "", func(name string) error {
		identities = append(identities, name)
		return nil
	})
	operands, err := in.parse("REPOSITORY")
	if err != nil {
		return nil, err
	}
	s, err := store.Open(operands[0])
	if err != nil {
		return nil, err
	}
	return repository.Open(s, identities...)
}

// listObjects returns the catalog of a repository. An empty one is an error, because its name is probably wrong.
func listObjects(ctx context.Context, repo *repository.Repository) (*repository.Catalog, error) {
	c, err := repo.Catalog(ctx)
	if err == nil && len(c.Objects) == 0 {
		return nil, errors.New("the repository does not exist or has no backup")
	}
	return c, err
}

// textFlag defines a flag that narrows a selection. An empty value, as from an unset shell variable, is an error,
// because it would select everything.
func (in *invocation) textFlag(value *string, name string) {
	in.flags.Func(name, "", func(text string) error {
		if text == "" {
			return errors.New("must not be empty")
		}
		*value = text
		return nil
	})
}

// timeFlag defines a flag whose value is a TIME.
func (in *invocation) timeFlag(t *time.Time, name string) {
	in.flags.Func(name, "", func(text string) (err error) {
		var age time.Duration
		if durationFlag(&age)(text) == nil {
			*t = time.Now().Add(-age).UTC()
			return nil
		}
		if *t, err = time.Parse(time.RFC3339, text); err != nil || t.IsZero() {
			return errors.New("expected a time with its zone, such as 2026-12-28T14:05:00Z, or a duration such as 15m")
		}
		return nil
	})
}

func parsePosition(text string) (repository.Position, error) {
	id, number, _ := strings.Cut(text, ":")
	offset, err := strconv.ParseInt(number, 10, 64)
	if id == "" || err != nil || offset < 0 {
		return repository.Position{}, errors.New("expected REPLICATION-ID:OFFSET")
	}
	return repository.Position{ID: id, Offset: offset}, nil
}

// showTime formats a time for tables. It rounds down.
func showTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// showTimeUp is like showTime, but rounds up.
func showTimeUp(t time.Time) string { return showTime(t.Add(time.Millisecond - 1)) }
