package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/progress"
)

// scanner walks over all keys.
type scanner struct {
	cli    *CLI
	cursor string
	steps  int
	seen   int64 // keys
}

func (c *CLI) newScanner() *scanner {
	c.cancelOnInterrupt()
	return &scanner{cli: c, cursor: strconv.FormatUint(c.opt.Cursor, 10)}
}

// next returns some keys.
func (s *scanner) next() ([]resp.Value, error) {
	args := []string{"SCAN", s.cursor}
	if s.cli.opt.HasPattern {
		args = append(args, "MATCH", s.cli.opt.Pattern)
	}
	args = append(args, "COUNT", strconv.Itoa(s.cli.opt.Count))
	v, err := s.cli.conn.do(args...)
	switch {
	case err != nil:
		return nil, fail("\nI/O error\n")
	case v.IsError():
		return nil, fail("SCAN error: %s\n", v.Str)
	case v.Type != resp.TypeArray:
		return nil, fail("Non ARRAY response from SCAN!\n")
	case len(v.Elems) != 2 || v.Elems[1].Type != resp.TypeArray:
		return nil, fail("Invalid element count from SCAN!\n")
	}
	s.cursor = v.Elems[0].Str
	s.steps++
	s.seen += int64(len(v.Elems[1].Elems))
	s.cli.bar.Set(s.seen)
	return v.Elems[1].Elems, nil
}

// more pauses, if that is wanted every so many steps, and reports whether there are keys left to walk over.
func (s *scanner) more(every int) bool {
	if us := s.cli.opt.IntervalUs; us > 0 && s.steps%every == 0 {
		s.cli.out.Flush()
		time.Sleep(time.Duration(us) * time.Microsecond)
	}
	if s.cli.cancelled.Load() || s.cursor == "0" {
		s.cli.bar.End()
		return false
	}
	return true
}

// showProgress starts the bar of a walk over size keys; size < 1 if that is not known.
func (c *CLI) showProgress(size int64) {
	if c.opt.HasPattern {
		size = -1
	}
	c.bar.Start("keys", size)
}

// pagerPause is the shortest wait for output that means a pager. Other programs read the keys faster.
const pagerPause = 50 * time.Millisecond

// scanMode prints all keys.
func (c *CLI) scanMode() error {
	// On a terminal the keys themselves show that it goes on.
	if progress.Visible() && !term.IsTerminal(int(os.Stdout.Fd())) {
		size, _ := c.dbSize() // a user may be allowed to SCAN only
		c.showProgress(size)
	}
	for s := c.newScanner(); ; {
		keys, err := s.next()
		if err != nil {
			return err
		}
		start := time.Now()
		for i := range keys {
			if c.output == Standard {
				c.out.Write(append(words.AppendQuoted(nil, keys[i].Str), '\n'))
			} else {
				c.out.WriteString(keys[i].Str)
				c.out.WriteByte('\n')
			}
		}
		if time.Since(start) > pagerPause {
			c.bar.End() // the output is read in a pager, whose screen is not ours
		}
		if !s.more(1) {
			return nil
		}
	}
}

// dbSize returns the number of keys.
func (c *CLI) dbSize() (int64, error) {
	v, err := c.conn.do("DBSIZE")
	switch {
	case err != nil:
		return 0, fail("\nI/O error\n")
	case v.IsError():
		return 0, fail("Couldn't determine DBSIZE: %s\n", v.Str)
	case v.Type != resp.TypeInt:
		return 0, fail("Non INTEGER response from DBSIZE!\n")
	}
	return v.Int, nil
}

// survey begins a walk that reads all keys: it returns their number, and makes a replica of a cluster serve them.
func (c *CLI) survey() (keys int64, err error) {
	if keys, err = c.dbSize(); err != nil {
		return 0, err
	}
	v, err := c.conn.do("READONLY")
	switch {
	case err != nil:
		return 0, fail("\nI/O error\n")
	case v.IsError() && v.Str != "ERR This instance has cluster support disabled" && !strings.HasPrefix(v.Str, "ERR unknown command"):
		return 0, fail("Error: %s\n", v.Str)
	}
	return keys, nil
}

// announce says what a walk over all keys is for, of which there are size.
func (c *CLI) announce(what string, size int64) {
	c.showProgress(size)
	fmt.Fprintf(c.out, "\n# Scanning the entire keyspace to find %s keys as well as\n"+
		"# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"+
		"# per 100 SCAN commands (not usually needed).\n\n", what)
}
