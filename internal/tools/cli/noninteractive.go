package cli

import (
	"fmt"
	"io"
	"slices"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
)

// noninteractive runs the command given on the command line.
func (c *CLI) noninteractive(args []string) error {
	if c.opt.QuotedInput {
		for i, arg := range args {
			words, ok := words.Strings(arg)
			if !ok || len(words) != 1 {
				fmt.Fprintf(c.out, "Invalid quoted string%s\n", textfile.Hint(arg))
				return &exitError{status: 1}
			}
			args[i] = string(words[0])
		}
	}
	args, err := c.withStdin(args)
	if err != nil {
		return err
	}
	if err := c.execute(args, c.opt.Repeat); err != nil {
		return asExit(err)
	}
	return c.readMessages(nil)
}

// withStdin inserts the contents of standard input into args, as -x or -X specifies.
func (c *CLI) withStdin(args []string) ([]string, error) {
	at := len(args)
	switch {
	case c.opt.StdinLast:
		args = append(args, "")
	case c.opt.HasTag:
		at = slices.Index(args, c.opt.StdinTag)
		if at < 0 {
			return nil, fail("Using -X option but stdin tag not match.\n")
		}
	default:
		return args, nil
	}
	var err error
	args[at], err = c.readStdin()
	return args, err
}

// readStdin returns all of standard input.
func (c *CLI) readStdin() (string, error) {
	all, err := io.ReadAll(c.in)
	if err != nil {
		return "", fail("Reading from standard input: %s\n", errText(err))
	}
	return string(all), nil
}
