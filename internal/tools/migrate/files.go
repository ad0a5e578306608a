package migrate

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/progress"
)

// fileNames returns the files to read for s.Path, in order: the file itself, or the files listed in an AOF manifest.
func (s *Endpoint) fileNames() ([]string, error) {
	manifest := s.Path
	if info, err := os.Stat(s.Path); err != nil {
		return nil, err
	} else if info.IsDir() {
		found, _ := filepath.Glob(filepath.Join(s.Path, "*.manifest")) // the pattern is well formed
		if len(found) != 1 {
			return nil, fmt.Errorf("%s contains %d AOF manifests; expected one", s.Path, len(found))
		}
		manifest = found[0]
	} else if !info.Mode().IsRegular() { // the checks would leave nothing in a pipe for the copy
		return nil, fmt.Errorf("%s is not a regular file: save it to one first", s.Path)
	} else if info.Size() == 0 && filepath.Ext(s.Path) != ".aof" { // as after a failed download
		return nil, fmt.Errorf("%s is empty", s.Path)
	} else if filepath.Ext(s.Path) != ".manifest" {
		return []string{s.Path}, nil
	}
	text, err := os.ReadFile(manifest)
	if err != nil {
		return nil, err
	}
	m, err := aof.ParseManifest(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", manifest, err)
	}
	files := m.Incr
	if m.Base != nil {
		files = append([]aof.Info{*m.Base}, files...)
	}
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = filepath.Join(filepath.Dir(manifest), f.Name)
	}
	return names, nil
}

// input reads the current source file, and reports the progress through all of them.
type input struct {
	*bufio.Reader
	phase       string
	read, total int64
	report      *report
}

func (in *input) Read(p []byte) (int, error) {
	n, err := in.Reader.Read(p)
	in.read += int64(n)
	in.report.showProgress(in.phase, progress.Bytes, in.read, in.total)
	return n, err
}

// isRDB reports whether the input starts with an RDB header.
func isRDB(in *bufio.Reader) bool {
	magic, _ := in.Peek(6)
	return aof.BeginsWithRDB(magic)
}

// isSnapshot reports whether the files are one RDB file, as opposed to an AOF.
func isSnapshot(names []string) bool {
	if len(names) != 1 || filepath.Ext(names[0]) == ".aof" {
		return false
	}
	file, err := os.Open(names[0])
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // the file is only read
	return isRDB(bufio.NewReader(file))
}

// migrateFiles migrates from RDB or AOF files. An interrupted run starts over.
func (m *migration) migrateFiles() error {
	names, err := m.From.fileNames()
	if err != nil {
		return err
	}
	sh := shard{endpoint: m.From}
	s := &stream{shard: sh, state: stateKeysFor(sh, m.Scope)}
	m.streams = []*stream{s}
	if s.target, err = m.connectTarget(string(s.state)); err != nil {
		return err
	}
	defer s.close()
	if _, err := m.earlierCheckpoint(s); err != nil {
		return err
	}
	if err := m.begin(false, !isSnapshot(names)); err != nil {
		return err
	}
	if !m.hold.imports() && !isSnapshot(names) {
		m.overdue = overdueKeys{}
	}
	f := m.newFollower(s)
	s.target.verify = f.verifyTarget
	copySnapshot := func(in *rdb.Reader) error { return m.copy(s, in) }
	err = m.readFiles("reading", copySnapshot, func(name string, rest io.Reader) error {
		err := f.run(aof.NewReader(rest, f.checkpoint.Offset))
		if errors.Is(err, aof.ErrTruncated) {
			m.report.problem("%s ends in the middle of a command; all earlier commands were migrated", name)
			return nil
		}
		if err == io.EOF {
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return m.finish()
}

// readFiles reads the source files in order, and shows the progress as the given phase. For each file, it calls
// snapshot if the file starts with one, and then commands.
func (m *migration) readFiles(
	phase string, snapshot func(*rdb.Reader) error, commands func(name string, rest io.Reader) error,
) error {
	names, err := m.From.fileNames()
	if err != nil {
		return err
	}
	defer m.report.endPhase()
	in := &input{phase: phase, report: m.report}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		in.total += info.Size()
	}
	read := func(name string) error {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close() //nolint:errcheck // the file is only read
		in.Reader = bufio.NewReaderSize(file, 256<<10)
		if !isRDB(in.Reader) {
			return commands(name, in)
		}
		r := rdb.NewReader(in, copyOptions)
		if err := snapshot(r); err != nil {
			return err
		}
		if isSnapshot(names) {
			return commands(name, withoutPadding(r.Rest()))
		}
		return commands(name, r.Rest())
	}
	for _, name := range names {
		if err := read(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// withoutPadding returns what follows the checksum of an RDB file, if that starts as an AOF does. A server ignores any
// other rest, such as the padding of a page blob, or the end mark that "redis-cli --rdb -" leaves.
func withoutPadding(rest io.Reader) io.Reader {
	in := bufio.NewReader(rest)
	if first, err := in.Peek(1); err == nil && first[0] != '*' && first[0] != '#' {
		return bytes.NewReader(nil)
	}
	return in
}

// copyMissingKeys copies those keys of an RDB file that the target lacks. The target may be in use, so it gets no
// checkpoint.
func (m *migration) copyMissingKeys() error {
	file, err := os.Open(m.From.Path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	buffered := bufio.NewReader(file)
	if !isRDB(buffered) {
		return fmt.Errorf("--missing-keys: %s is not an RDB file", m.From)
	}
	m.Once = true
	m.keepsKeys, m.stagesKeys = true, true
	m.report.expectsExisting = true
	s := &stream{state: stateKeys(stateKeyPrefix + newToken())}
	m.streams, m.hold.inUse = []*stream{s}, true
	if s.target, err = m.connectTarget(""); err != nil {
		return err
	}
	defer s.close()
	if err := m.takeHold(false); err != nil {
		return err
	}
	if s.checkpoint.Evicted, err = s.target.evicted(); err != nil {
		return err
	}
	in := rdb.NewReader(buffered, s.target.loadOptions())
	if err := m.copy(s, in); err != nil {
		return fmt.Errorf("%s: %w", m.From, err)
	}
	if _, err := aof.NewReader(withoutPadding(in.Rest()), 0).Next(); err != io.EOF {
		m.report.problem("%s continues after its snapshot, and --missing-keys does not replay commands", m.From)
	}
	m.report.printf("%d keys selected, of which the target already had %d", m.report.keys.Load(),
		m.report.existing.Load())
	return errors.Join(s.checkEvictions(), m.warnOfImportMode(s.target))
}
