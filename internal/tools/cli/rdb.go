package cli

import (
	"errors"
	"fmt"
	"io"
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/tools/progress"
)

// rdbMode implements --rdb and --functions-rdb, which download a snapshot.
func (c *CLI) rdbMode() error {
	if _, err := c.replconf("capa", "eof"); err != nil {
		return err
	}
	if _, err := c.replconf("rdb-only", "1"); err != nil {
		return err
	}
	name := c.opt.RDB
	if name == "" {
		name = c.opt.FunctionsRDB
		ok, err := c.replconf("rdb-filter-only", "functions")
		if err != nil {
			return err
		}
		if !ok {
			return fail("Failed requesting functions only RDB from server, aborting\n")
		}
	}
	return c.saveRDB(name)
}

// saveRDB downloads a snapshot to the named file, or to standard output if name is "-".
func (c *CLI) saveRDB(name string) error {
	s, err := c.startSync("SYNC")
	if err != nil {
		return asExit(err)
	}
	if s.mark == nil {
		fmt.Fprintf(c.stderr, "SYNC sent to master, writing %d bytes to '%s'\n", s.size, name)
	} else {
		fmt.Fprintf(c.stderr, "SYNC sent to master, writing bytes of bulk transfer until EOF marker to '%s'\n", name)
	}
	if name == "-" {
		return c.fetch(s, os.Stdout)
	}
	file, err := createRDB(name)
	if err != nil {
		return fail("Error opening '%s': %s\n", name, errText(err))
	}
	if err := c.fetch(s, file); err != nil {
		file.discard()
		return err
	}
	if err := file.commit(); err != nil {
		file.discard()
		return fail("Fail to fsync '%s': %s\n", name, errText(err))
	}
	return nil
}

// fetch copies the snapshot to w and prints the outcome.
func (c *CLI) fetch(s snapshot, w io.Writer) error {
	c.bar.Start(progress.Bytes, s.size)
	length, err := s.receive(c.conn.In, w, c.bar.Set)
	c.bar.End()
	var snapErr *snapshotError
	switch {
	case errors.As(err, &snapErr) && snapErr.isRead:
		return fail("I/O Error reading RDB payload from socket\n")
	case err != nil:
		return fail("Error writing data to file: %s\n", errText(snapErr.err))
	case s.mark != nil:
		fmt.Fprintf(c.stderr, "Transfer finished with success after %d bytes\n", length)
	default:
		fmt.Fprint(c.stderr, "Transfer finished with success.\n")
	}
	return nil
}

// rdbFile is written under a temporary name and renamed when complete, so that a partial download is never mistaken for
// a snapshot.
type rdbFile struct {
	*os.File
	final string // the name after commit; "" if the file is written in place
}

// createRDB opens the output file. An existing file that is not a regular file, such as a pipe, is written in place.
func createRDB(name string) (*rdbFile, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		return &rdbFile{f, ""}, err
	}
	temp := fmt.Sprintf("%s.%d.part", name, os.Getpid())
	f, err := os.OpenFile(temp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, fsys.DataFileMode)
	return &rdbFile{f, name}, err
}

// commit syncs and closes the file, and renames it to its final name.
func (f *rdbFile) commit() error {
	if f.final == "" {
		return f.Close()
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(f.Name(), f.final)
}

func (f *rdbFile) discard() {
	_ = f.Close() // the content is no longer needed
	if f.final != "" {
		_ = os.Remove(f.Name()) // at worst, a temporary file remains
	}
}
