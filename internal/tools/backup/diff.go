package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/diff"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/cmdline"
)

const diffHelp = `
Lists the keys that were added, changed or deleted between two times, and counts them by prefix. A key has changed if
its value or its expiration time has. One that has expired counts as deleted.

A TIME is in RFC 3339, such as 2026-12-28T14:05:00Z, or a duration before now, such as 15m or 2d.`

func (in *invocation) diffCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "diff [options] REPOSITORY --since TIME",
		Short: "Show which keys have changed, for example in a deploy",
		Long:  diffHelp,
	}
	var o restore.Options
	var since time.Time
	f := c.Flags()
	timeFlag(f, &since, "since", "compare the state at this `TIME`")
	timeFlag(f, &o.Time, "until", "with the state at this `TIME` (default: the latest)")
	listFlag(f, &o.Match, "match", "compare only keys that match the glob-style `PATTERN`; may be repeated")
	listFlag(f, &o.Timelines, "timeline", "of several timelines, choose the one with this `ID`; may be repeated")
	onlySummary := f.Bool("summary", false, "print only the counts")
	depth := f.Uint8("depth", 1, "let a prefix have up to `N` colons")
	in.serverFlags(f, &o)
	in.readerFlags(f)
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) error {
		until := cmp.Or(o.Time, time.Now())
		if since.IsZero() || !since.Before(until) {
			return cmdline.Usage(errors.New("expected --since, with a time before that of --until or the present"))
		}
		c, err := listObjectsUpTo(ctx, repo, until)
		if err != nil {
			return err
		}
		if o.Renames, err = in.changes.renames(ctx, c); err != nil {
			return err
		}
		r, err := diff.Run(ctx, c, since, o)
		if err != nil {
			return err
		}
		groups := r.Summary(int(*depth))
		if *onlySummary {
			r.Changes = nil
		}
		if in.json {
			return in.printJSON(diffJSON(r, groups))
		}
		for _, warning := range r.Warnings {
			in.log.Warn(warning)
		}
		return printDiff(in.stdout, r, groups)
	})
}

func printDiff(w io.Writer, r *diff.Result, groups []diff.Group) error {
	out := bufio.NewWriter(w)
	for _, c := range r.Changes {
		fmt.Fprintf(out, "%-7s  db %d  %q\n", c.Kind, c.DB, c.Name)
	}
	if len(r.Changes) > 0 {
		fmt.Fprintln(out)
	}
	table, total := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), 0
	if len(groups) > 0 {
		fmt.Fprintln(table, "DB\tPREFIX\tADDED\tCHANGED\tDELETED")
	}
	for _, g := range groups {
		added, changed, deleted := g.Counts[diff.Added], g.Counts[diff.Changed], g.Counts[diff.Deleted]
		fmt.Fprintf(table, "%d\t%s\t%d\t%d\t%d\n", g.DB, strconv.Quote(g.Name), added, changed, deleted)
		total += added + changed + deleted
	}
	fmt.Fprintf(table, "%d keys differ between %s and %s.\n", total, showTime(r.From), showTime(r.To))
	return errors.Join(table.Flush(), out.Flush())
}

func diffJSON(r *diff.Result, groups []diff.Group) any {
	// JSON cannot hold a name that is not UTF-8.
	object := func(field string, key diff.Key) map[string]any {
		if utf8.ValidString(key.Name) {
			return map[string]any{"db": key.DB, field: key.Name}
		}
		return map[string]any{"db": key.DB, field: map[string][]byte{"base64": []byte(key.Name)}}
	}
	keys, prefixes := []any{}, []any{}
	for _, c := range r.Changes {
		key := object("key", c.Key)
		key["change"] = c.Kind
		keys = append(keys, key)
	}
	for _, g := range groups {
		prefix := object("prefix", g.Key)
		for _, kind := range []diff.Kind{diff.Added, diff.Changed, diff.Deleted} {
			prefix[string(kind)] = g.Counts[kind]
		}
		prefixes = append(prefixes, prefix)
	}
	return struct {
		From     time.Time `json:"from"`
		To       time.Time `json:"to"`
		Keys     []any     `json:"keys"`
		Prefixes []any     `json:"prefixes"`
		Warnings []string  `json:"warnings,omitempty"`
	}{r.From, r.To, keys, prefixes, r.Warnings}
}
