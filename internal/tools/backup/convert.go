package backup

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/cmdline"
)

const convertHelp = `
Copies a repository that has an earlier format into a new one, and leaves the original as it is. It needs no private
key. Stop the backup first, and give REPOSITORY and --spool as you did to "redis-backup run": the objects that still
wait in the spool are copied too. If the conversion is interrupted, run it again.`

func (in *invocation) convertCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "convert REPOSITORY NEW-REPOSITORY",
		Short: "Copy a repository of an earlier format",
		Long:  convertHelp,
		Args:  cmdline.Operands("REPOSITORY", "NEW-REPOSITORY"),
	}
	spool := c.Flags().String("spool", "",
		"the `DIRECTORY` where data has waited for REPOSITORY (default: in the user's cache directory)")
	c.RunE = func(c *cobra.Command, args []string) error {
		from, err := in.openWithSpool(args[0], *spool)
		if err != nil {
			return err
		}
		to, err := store.Open(args[1])
		if err != nil {
			return err
		}
		repo, err := in.open(to)
		if err != nil {
			return err
		}
		stored, err := repo.Convert(c.Context(), from...)
		if err != nil {
			return fmt.Errorf("%w (%d objects were converted)", err, stored)
		}
		if in.json {
			return in.printJSON(map[string]int{"converted": stored})
		}
		_, err = fmt.Fprintf(in.stdout, "Converted %d objects. Before a backup continues in %s, run \"redis-backup "+
			"configure\" on it with --source, --retain and --recipient (or none).\n", stored, args[1])
		return err
	}
	return c
}

// openWithSpool returns the stores of a repository and its spool. Only the default spool may be missing.
func (in *invocation) openWithSpool(location, spoolParent string) ([]store.Store, error) {
	repo, err := store.Open(location)
	if err != nil {
		return nil, err
	}
	spool, err := SpoolFor(spoolParent, location)
	if err == nil {
		_, err = os.Stat(spool)
	}
	if err == nil {
		return []store.Store{repo, store.NewDir(spool)}, nil
	}
	if spoolParent != "" {
		return nil, fmt.Errorf("%s has no spool of %s: %w", spoolParent, location, err)
	}
	in.log.Warn("found no spool; if objects still wait in one, convert again with --spool", "error", err)
	return []store.Store{repo}, nil
}
