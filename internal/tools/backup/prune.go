package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/archive"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/cmdline"
)

const pruneHelp = `
Merges small segments, and deletes what the retention does not ask for. "redis-backup run" does this itself, unless its
credentials do not allow deleting. Whoever can write to the repository can change the retention that it remembers, so
give all three options. With none of them, the remembered retention applies.`

const retireHelp = `
Records that a timeline does not hold the latest state, for example because the server has lost it and you accept that.
It stays restorable for the retention period. Until then, it is kept forever, and a restore asks which timeline to use.`

const forgetHelp = `
Deletes the bases and the log of a timeline at once. It must be retired or superseded, and no other may need it.`

func (in *invocation) pruneCommand() *cobra.Command {
	c := &cobra.Command{Use: "prune [options] REPOSITORY", Short: "Merge and prune now", Long: pruneHelp}
	in.changes.retentionFlags(c.Flags())
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) error {
		// An intruder could have chosen the value of an option that is left out.
		given := []bool{c.Flags().Changed("retain"), c.Flags().Changed("keep-daily"), c.Flags().Changed("keep-monthly")}
		if slices.Contains(given, true) && slices.Contains(given, false) {
			return cmdline.Usage(errors.New("expected all of --retain, --keep-daily and --keep-monthly, or none"))
		}
		if _, err := in.changes.store(ctx, repo, in.log); err != nil {
			return err
		}
		pruned, err := archive.Tidy(ctx, repo, time.Hour, in.changes.apply)
		if err != nil {
			return err
		}
		return in.printDeleted(pruned)
	})
}

func (in *invocation) retireCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "retire REPOSITORY --timeline ID",
		Short: "Rule out a timeline as the latest state",
		Long:  retireHelp,
	}
	return in.onTimelines(c, func(ctx context.Context, catalog *repository.Catalog, ids []string) error {
		if err := catalog.Retire(ctx, ids, time.Now()); err != nil {
			return err
		}
		if in.json {
			return in.printJSON(map[string][]string{"retired": ids})
		}
		_, err := fmt.Fprintf(in.stdout, "Retired %s.\n", strings.Join(ids, ", "))
		return err
	})
}

func (in *invocation) forgetCommand() *cobra.Command {
	c := &cobra.Command{Use: "forget REPOSITORY --timeline ID", Short: "Delete a timeline", Long: forgetHelp}
	return in.onTimelines(c, func(ctx context.Context, catalog *repository.Catalog, ids []string) error {
		deleted, err := catalog.Forget(ctx, ids)
		if err != nil {
			return err
		}
		return in.printDeleted(len(deleted))
	})
}

// onTimelines completes a subcommand that acts on some timelines of a repository.
func (in *invocation) onTimelines(
	c *cobra.Command, run func(context.Context, *repository.Catalog, []string) error,
) *cobra.Command {
	var ids []string
	listFlag(c.Flags(), &ids, "timeline", "the replication `ID` of the timeline; may be repeated")
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) error {
		if ids == nil {
			return cmdline.Usage(errors.New("expected --timeline"))
		}
		catalog, err := listObjects(ctx, repo)
		if err != nil {
			return err
		}
		return run(ctx, catalog, ids)
	})
}

func (in *invocation) printDeleted(objects int) error {
	if in.json {
		return in.printJSON(map[string]int{"deleted": objects})
	}
	_, err := fmt.Fprintf(in.stdout, "Deleted %d objects.\n", objects)
	return err
}
