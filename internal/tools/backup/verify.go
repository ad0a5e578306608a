package backup

import (
	"context"
	"errors"
	"fmt"

	"vermilion/internal/tools/backup/restore"
)

const verifyUsage = `Usage: redis-backup verify [options] REPOSITORY

Reads and checks every object, and restores the end of every time range into a temporary server. The exit code is 1 if
there is a problem.

` + serverOption + readOptions

func verifyCommand(ctx context.Context, in *invocation) error {
	var o restore.Options
	in.serverFlags(&o)
	repo, err := in.openRepository()
	if err != nil {
		return err
	}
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
