package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
)

const verifyHelp = `
Reads and checks every object, and restores the end of every time range into a temporary server. The exit code is 1 if
there is a problem.`

func (in *invocation) verifyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify [options] REPOSITORY",
		Short: "Check every object and try restoring",
		Long:  verifyHelp,
	}
	var o restore.Options
	serverFlags(c.Flags(), &o)
	return in.reader(c, func(ctx context.Context, repo *repository.Repository) error { return in.verify(ctx, repo, o) })
}

func (in *invocation) verify(ctx context.Context, repo *repository.Repository, o restore.Options) error {
	r, err := restore.Verify(ctx, repo, o)
	if err != nil {
		return err
	}
	var failure error
	if len(r.Problems) > 0 {
		failure = reportedError{errors.New("the verification found problems")}
	}
	if in.json {
		return errors.Join(failure, in.printJSON(r))
	}
	fmt.Fprintf(in.stdout, "%d objects (%s) are intact.\n", r.Objects, showSize(r.Bytes))
	for _, result := range r.Restores {
		fmt.Fprintf(in.stdout, "Restored %d keys as of %s (%s).\n", result.Keys, showTime(result.Time),
			result.Positions[0])
	}
	for _, problem := range r.Problems {
		fmt.Fprintf(in.stdout, "Problem: %s\n", problem)
	}
	return failure
}
