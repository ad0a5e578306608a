package backup

import (
	"fmt"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/cmdline"
)

const convertHelp = `
Copies a repository that has an earlier format into a new one, and leaves the original as it is. It needs no private
key. Stop the backup first. If the conversion is interrupted, run it again.`

func (in *invocation) convertCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "convert REPOSITORY NEW-REPOSITORY",
		Short: "Copy a repository of an earlier format",
		Long:  convertHelp,
		Args:  cmdline.Operands("REPOSITORY", "NEW-REPOSITORY"),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		from, err := store.Open(args[0])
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
		stored, err := repo.Convert(c.Context(), from)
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
