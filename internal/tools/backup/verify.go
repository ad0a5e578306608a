package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/backup/store"
)

const verifyHelp = `
Reads and checks every object, and restores the end of every time range into a temporary server. The exit code is 1 if
there is a problem, or if the backup is too old.`

func (in *invocation) verifyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify [options] REPOSITORY",
		Short: "Check every object and try restoring",
		Long:  verifyHelp,
	}
	o := restore.VerifyOptions{MaxAge: day}
	f := c.Flags()
	f.Func("max-age", "fail if the backup ends more than `DURATION` ago (default 1d); 0 accepts any age",
		durationFlag(&o.MaxAge))
	f.BoolVar(&o.Latest, "latest", false, "check only the latest state")
	in.serverFlags(f, &o.Options)
	in.readerFlags(f)
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) error {
		return in.verify(ctx, repo, o)
	})
}

func (in *invocation) report(
	ctx context.Context, repo *repository.Repository, o restore.VerifyOptions,
) (*restore.Report, error) {
	c, err := listObjects(ctx, repo)
	if err != nil {
		return nil, err
	}
	if o.Renames, err = in.changes.renames(ctx, c); err != nil {
		return nil, err
	}
	return restore.Verify(ctx, repo, o)
}

// verifyLatest is the verification that run makes on its schedule.
func (in *invocation) verifyLatest(ctx context.Context, s store.Store, o restore.Options) (restored bool, _ error) {
	repo, err := in.open(s) // one that has not checked any object yet
	if err != nil {
		return false, err
	}
	r, err := in.report(ctx, repo, restore.VerifyOptions{Options: o, MaxAge: day, Latest: true, BestEffort: true})
	if err != nil {
		return false, err
	}
	for _, warning := range r.Warnings {
		in.log.Warn(warning)
	}
	if len(r.Problems) > 0 {
		return false, errors.New(strings.Join(r.Problems, "; "))
	}
	return r.Skipped == 0, nil
}

func (in *invocation) verify(ctx context.Context, repo *repository.Repository, o restore.VerifyOptions) error {
	r, err := in.report(ctx, repo, o)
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
	for _, warning := range r.Warnings {
		fmt.Fprintf(in.stdout, "Warning: %s\n", warning)
	}
	for _, problem := range r.Problems {
		fmt.Fprintf(in.stdout, "Problem: %s\n", problem)
	}
	return failure
}
