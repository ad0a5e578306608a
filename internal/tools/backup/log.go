package backup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/archive"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/progress"
)

const logHelp = `
Shows the recorded writes with their time, position and database, one shard after the other. These are the commands
that the server sent to its replicas: a script appears as its effects, and an expired key as DEL or UNLINK. Long
commands are shortened, except with --json, which instead replaces bytes that are not UTF-8.
` + positionHelp

func (in *invocation) logCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "log [options] REPOSITORY",
		Short: "Show the recorded writes, for example to find a FLUSHALL",
		Long:  logHelp,
	}
	var filter restore.Filter
	f := c.Flags()
	f.StringArrayVar(&filter.Commands, "command", nil, "show only the command `NAME`; may be repeated")
	listFlag(f, &filter.Keys, "key", "show only commands on a key that matches the glob-style `PATTERN`, and those "+
		"that affect whole databases, such as FLUSHALL; may be repeated")
	timeFlag(f, &filter.Since, "since", "start at this `TIME`")
	timeFlag(f, &filter.Until, "until", "stop at this `TIME`")
	in.readerFlags(f)
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) error {
		return in.printLog(ctx, repo, filter)
	})
}

func (in *invocation) printLog(ctx context.Context, repo *repository.Repository, filter restore.Filter) error {
	until := cmp.Or(filter.Until, time.Now())
	c, err := listObjectsUpTo(ctx, repo, until)
	if err != nil {
		return err
	}
	if filter.Renames, err = in.changes.renames(ctx, c); err != nil {
		return err
	}
	if last := c.Objects[len(c.Objects)-1].To; last.Before(until) {
		in.log.Info("any later writes are not in the backup yet", "end", showTime(last))
	}
	for _, g := range c.Gaps() {
		if filter.Overlaps(g.Period) {
			in.log.Warn("writes may be missing", "shard", g.Shard, "from", showTime(g.From), "to", showTimeUp(g.To))
		}
	}
	var bar progress.Bar
	out := bufio.NewWriter(bar.Wrap(in.stdout))
	write, onTerminal := writeEntry, progress.Visible()
	if in.json {
		write = writeEntryJSON
	}
	err = restore.Log(ctx, c, &filter, &bar, func(e *restore.Entry) error {
		if err := write(out, e); err != nil || !onTerminal {
			return err
		}
		return out.Flush()
	})
	return errors.Join(err, out.Flush())
}

// listObjectsUpTo is like listObjects, but gives a running backup a moment to store the writes up to the time end.
// Otherwise a mistake that was just made would not be found, or only in some shards.
func listObjectsUpTo(ctx context.Context, repo *repository.Repository, end time.Time) (*repository.Catalog, error) {
	const patience, interval = 2 * time.Second, 250 * time.Millisecond
	for start := time.Now(); ; time.Sleep(interval) {
		c, err := listObjects(ctx, repo)
		if err != nil {
			return nil, err
		}
		expectsMore := func(h repository.Head) bool {
			return h.To.Before(end) && h.To.Before(start) && time.Since(h.To) < archive.MaxHeartbeatInterval+patience
		}
		if time.Since(start) >= patience || !slices.ContainsFunc(c.Heads(), expectsMore) {
			return c, nil
		}
	}
}

func writeEntry(out io.Writer, e *restore.Entry) error {
	const maxArgs, maxBytes = 12, 80
	line := fmt.Appendf(nil, "%s  %s  db %d ", showTimeUp(e.Time), e.Position, e.DB)
	for _, arg := range e.Args[:min(len(e.Args), maxArgs)] {
		line = append(line, ' ')
		shown := arg[:min(len(arg), maxBytes)]
		if len(arg) == 0 || slices.ContainsFunc(shown, func(b byte) bool { return b <= ' ' || b > '~' || b == '"' }) {
			line = strconv.AppendQuote(line, string(shown))
		} else {
			line = append(line, shown...)
		}
		if len(arg) > maxBytes {
			line = fmt.Appendf(line, "...(%d bytes)", len(arg))
		}
	}
	if len(e.Args) > maxArgs {
		line = fmt.Appendf(line, " ...(%d arguments)", len(e.Args)-1)
	}
	if e.Transaction != e.Position {
		line = fmt.Appendf(line, "  (in the transaction at %s)", e.Transaction)
	}
	_, err := out.Write(append(line, '\n'))
	return err
}

func writeEntryJSON(out io.Writer, e *restore.Entry) error {
	line := struct {
		Time        time.Time `json:"time"`
		Shard       string    `json:"shard"`
		Position    string    `json:"position"`
		Transaction string    `json:"transaction,omitempty"`
		DB          int       `json:"db"`
		Command     []string  `json:"command"`
	}{Time: e.Time.UTC(), Shard: e.Shard, Position: e.Position.String(), DB: e.DB}
	if e.Transaction != e.Position {
		line.Transaction = e.Transaction.String()
	}
	for _, arg := range e.Args {
		line.Command = append(line.Command, string(arg))
	}
	return json.NewEncoder(out).Encode(line)
}
