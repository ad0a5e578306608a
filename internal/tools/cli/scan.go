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
	"vermilion/internal/tools/remote"
)

// scanner iterates over the keyspace with SCAN.
type scanner struct {
	cli    *CLI
	cursor string
	steps  int
	seen   int64 // number of keys returned so far
	// complete is for statistics, which would be wrong without some keys. It is nil for a list of the user's keys.
	complete *remote.CompleteScan
}

func (c *CLI) newScanner() *scanner {
	c.cancelOnInterrupt()
	return &scanner{cli: c, cursor: strconv.FormatUint(c.opt.Cursor, 10), complete: new(remote.CompleteScan)}
}

// next sends one SCAN and returns its keys.
func (s *scanner) next() ([]resp.Value, error) {
	var options []string
	if s.cli.opt.HasPattern {
		options = append(options, "MATCH", s.cli.opt.Pattern)
	}
	v, err := s.step(append(options, "COUNT", strconv.Itoa(s.cli.opt.Count)))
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

func (s *scanner) step(options []string) (resp.Value, error) {
	if s.complete == nil {
		return s.cli.conn.do(append([]string{"SCAN", s.cursor}, options...)...)
	}
	return s.complete.Step(s.cli.conn.do, s.cursor, options...)
}

// more reports whether the scan should continue. If -i is set, it sleeps for that interval after every n SCAN commands.
func (s *scanner) more(n int) bool {
	if us := s.cli.opt.IntervalUs; us > 0 && s.steps%n == 0 {
		s.cli.out.Flush()
		time.Sleep(time.Duration(us) * time.Microsecond)
	}
	if s.cli.cancelled.Load() || s.cursor == "0" {
		s.cli.bar.End()
		return false
	}
	return true
}

// showProgress starts the progress bar for a scan of size keys. A size below 1 means unknown.
func (c *CLI) showProgress(size int64) {
	if c.opt.HasPattern {
		size = -1
	}
	c.bar.Start("keys", size)
}

// pagerPause is used to detect a pager such as less. If writing one batch of keys blocks for longer than this, the
// output is assumed to go to a pager, and the progress bar is removed.
const pagerPause = 50 * time.Millisecond

// scanMode implements --scan, which prints all keys.
func (c *CLI) scanMode() error {
	// If the keys are printed to the terminal, no progress bar is needed.
	if progress.Visible() && !term.IsTerminal(int(os.Stdout.Fd())) {
		size, _ := c.dbSize() // ignore the error, because an ACL may allow SCAN but not DBSIZE
		c.showProgress(size)
	}
	s := c.newScanner()
	s.complete = nil
	for {
		keys, err := s.next()
		if err != nil {
			return err
		}
		start := time.Now()
		for i := range keys {
			switch {
			case c.output == Standard:
				c.out.Write(append(words.AppendQuoted(nil, keys[i].Str), '\n'))
			case c.output.isJSON():
				c.out.Write(c.format(keys[i], false))
			default:
				c.out.WriteString(keys[i].Str)
				c.out.WriteByte('\n')
			}
		}
		if time.Since(start) > pagerPause {
			c.bar.End() // do not draw over the pager's screen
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

// prepareScan returns the number of keys in the database. It also sends READONLY, so that the scan works on a cluster
// replica.
func (c *CLI) prepareScan() (keys int64, err error) {
	if keys, err = c.dbSize(); err != nil {
		return 0, err
	}
	v, err := c.conn.do("READONLY")
	switch {
	case err != nil:
		return 0, fail("\nI/O error\n")
	case v.IsError() && v.Str != "ERR This instance has cluster support disabled" &&
		!strings.HasPrefix(v.Str, "ERR unknown command"):
		return 0, fail("Error: %s\n", v.Str)
	}
	return keys, nil
}

// printScanHeader prints the purpose of a scan and starts the progress bar for size keys.
func (c *CLI) printScanHeader(what string, size int64) {
	c.showProgress(size)
	fmt.Fprintf(c.out, "\n# Scanning the entire keyspace to find %s keys as well as\n"+
		"# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec\n"+
		"# per 100 SCAN commands (not usually needed).\n\n", what)
}
