package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
)

const listHelp = `
Shows the time ranges that can be restored, the gaps between them, and their sizes. It needs no key.`

type listedPeriod struct {
	Shard string    `json:"shard,omitempty"`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
}

type listedRange struct {
	listedPeriod
	First     string         `json:"first"`
	Last      string         `json:"last"`
	Bases     int            `json:"bases"`
	Bytes     int64          `json:"bytes"`
	Abandoned bool           `json:"abandoned,omitempty"`
	Inexact   []listedPeriod `json:"inexact,omitempty"`
}

type listedRefusal struct {
	listedPeriod
	Needs string `json:"needs"` // the option without which a restore is refused
}

const allowPartial = "--allow-partial"

type listing struct {
	Ranges    []listedRange   `json:"ranges"`
	Gaps      []listedPeriod  `json:"gaps"`
	Refused   []listedRefusal `json:"refused,omitempty"`
	Undecided []string        `json:"undecided,omitempty"`
	Outdated  string          `json:"outdated,omitempty"`
	Objects   int             `json:"objects"`
	Bytes     int64           `json:"bytes"`
}

func (in *invocation) listCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "list [options] REPOSITORY",
		Short: "Show the time ranges that can be restored",
		Long:  listHelp,
	}
	return in.onRepository(c, in.list)
}

func (in *invocation) list(ctx context.Context, repo *repository.Repository) error {
	c, err := listObjects(ctx, repo)
	if err != nil {
		return err
	}
	l := listing{Ranges: []listedRange{}, Gaps: []listedPeriod{}, Objects: len(c.Objects)}
	for _, o := range c.Objects {
		l.Bytes += o.Size
	}
	for _, r := range c.Ranges() {
		listed := listedRange{
			listedPeriod: listedPeriod{r.Shard, r.From, r.To}, Bases: r.Bases, Bytes: r.Size, Abandoned: r.Abandoned,
			First: repository.Position{ID: r.ID, Offset: r.Start}.String(),
			Last:  repository.Position{ID: r.ID, Offset: r.End}.String(),
		}
		for _, p := range r.Inexact {
			listed.Inexact = append(listed.Inexact, listedPeriod{From: p.From, To: p.To})
		}
		l.Ranges = append(l.Ranges, listed)
		for _, p := range c.Unreplayable(r) {
			l.Refused = append(l.Refused, listedRefusal{listedPeriod{r.Shard, p.From, p.To}, "--rename-command"})
		}
	}
	for _, g := range c.Gaps() {
		l.Gaps = append(l.Gaps, listedPeriod{g.Shard, g.From, g.To})
	}
	if err := l.addRefusals(ctx, c); err != nil {
		return err
	}
	l.Outdated = restore.Outdated(ctx, c)
	if in.json {
		return in.printJSON(l)
	}
	return in.printListing(l)
}

// addRefusals adds what a restore would refuse although a range covers it.
func (l *listing) addRefusals(ctx context.Context, c *repository.Catalog) error {
	refusals, err := restore.Refusals(ctx, c)
	for _, r := range refusals {
		listed := listedRefusal{listedPeriod{From: r.From, To: r.To}, allowPartial}
		if r.IsAmbiguous {
			listed.Needs = "--timeline"
		}
		l.Refused = append(l.Refused, listed)
	}
	l.Undecided = restore.Undecided(ctx, c)
	return err
}

// printListing prints a table. It rounds the times of a range inwards, so that they can be restored.
func (in *invocation) printListing(l listing) error {
	table := tabwriter.NewWriter(in.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SHARD\tFROM\tTO\tBASES\tSIZE\tLAST POSITION")
	var notes []string
	for _, r := range l.Ranges {
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%s\n", r.Shard, showTimeUp(r.From), showTime(r.To), r.Bases,
			showSize(r.Bytes), r.Last)
		if r.Abandoned {
			notes = append(notes, fmt.Sprintf("A failover may have lost the last writes before %s.", r.Last))
		}
		for _, p := range r.Inexact {
			notes = append(notes, fmt.Sprintf("From %s to %s, writes of %s arrived late: their times are inexact.",
				showTime(p.From), showTimeUp(p.To), r.Shard))
		}
	}
	for _, g := range l.Gaps {
		notes = append(notes, fmt.Sprintf("Gap: %s cannot be restored between %s and %s.", g.Shard, showTime(g.From),
			showTimeUp(g.To)))
	}
	for _, r := range l.Refused {
		notes = append(notes, l.describeRefusal(r))
	}
	for _, r := range l.addedShards() {
		notes = append(notes, fmt.Sprintf("Shard %s is recorded from %s on: a restore to an earlier time lacks any "+
			"writes that it had accepted.", r.Shard, showTimeUp(r.From)))
	}
	if l.Outdated != "" {
		notes = append(notes, "Warning: "+l.Outdated+".")
	}
	if l.Undecided != nil {
		notes = append(notes, `The latest state needs --timeline, until "redis-backup retire" decides between `+
			strings.Join(l.Undecided, ", ")+".")
	}
	for _, note := range notes {
		fmt.Fprintln(table, note)
	}
	fmt.Fprintf(table, "%d objects, %s\n", l.Objects, showSize(l.Bytes))
	return table.Flush()
}

// describeRefusal returns the note for a refused period. The logs of a cluster's shards never begin or end at the same
// instant, so missing slots at either end of the backup are described as its bounds.
func (l *listing) describeRefusal(r listedRefusal) string {
	isFirst := !l.Ranges[0].From.Before(r.From)
	isLast := !slices.ContainsFunc(l.Ranges, func(other listedRange) bool { return other.To.After(r.To) })
	length := r.To.Sub(r.From).Round(time.Millisecond)
	switch {
	case r.Needs != allowPartial || isFirst == isLast:
		return fmt.Sprintf("From %s to %s, a restore needs %s.", showTime(r.From), showTimeUp(r.To), r.Needs)
	case isFirst:
		return fmt.Sprintf("The first %v, before %s, are not recorded for all shards.", length, showTimeUp(r.To))
	}
	return fmt.Sprintf("The last %v, after %s, are not yet recorded for all shards.", length, showTime(r.From))
}

// addedShards returns the first range of each shard whose backup begins when the cluster can already be restored.
func (l *listing) addedShards() (added []listedRange) {
	seen := map[string]bool{repository.Single: true}
	for _, r := range l.Ranges {
		followsRefusal := slices.ContainsFunc(l.Refused, func(refusal listedRefusal) bool {
			return refusal.From.Before(r.From) && !refusal.To.Before(r.From)
		})
		if !seen[r.Shard] && r.From.After(l.Ranges[0].From) && !followsRefusal {
			added = append(added, r)
		}
		seen[r.Shard] = true
	}
	return added
}

func showSize(bytes int64) string {
	size, prefixes := float64(bytes)/1000, "kMGT"
	for ; size >= 1000 && len(prefixes) > 1; prefixes = prefixes[1:] {
		size /= 1000
	}
	return fmt.Sprintf("%.1f %cB", size, prefixes[0])
}
