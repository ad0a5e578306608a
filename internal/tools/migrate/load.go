package migrate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
)

// Load writes the keys, functions and search definitions of an RDB file to a server that may be in use. produce must
// write the file, and is called twice. The first time, Load only checks that the target can store everything and,
// unless replace is set, that nothing would be overwritten. Each problem is written to problems, and the error is then
// ErrProblems. A key that a client creates after that check is kept, and is a problem too. wrote reports whether Load
// began to write to the target.
func Load(
	to *remote.Server, replace bool, problems io.Writer, produce func(io.Writer) error,
) (wrote bool, err error) {
	o := &Options{To: new(Endpoint), Once: true, Replace: replace, RetryTimeout: time.Minute}
	o.To.Server = *to
	o.Scope.withState = true
	m := &migration{Options: o, report: &report{out: problems}, keepsKeys: !replace}
	m.search = &searchCopier{scope: &o.Scope, report: m.report, copied: newDefinitions(), targetInUse: true}
	s := &stream{state: stateKeys(stateKeyPrefix + newToken())}
	m.streams = []*stream{s}
	if s.target, err = newClient(m.To, "", m.RetryTimeout, m.report.logf); err != nil {
		return false, fmt.Errorf("target: %w", err)
	}
	defer s.close()
	if err := m.result(m.checkLoad(s.target, produce)); err != nil {
		return false, err
	}
	if s.checkpoint.Evicted, err = s.target.evicted(); err != nil {
		return false, err
	}
	if err := consume(produce, func(in *rdb.Reader) error { return m.copy(s, in) }); err != nil {
		return true, err
	}
	return true, m.result(s.checkEvictions())
}

// consume lets read read the RDB file that produce writes. It returns the error of the one that fails first.
func consume(produce func(io.Writer) error, read func(*rdb.Reader) error) error {
	r, w := io.Pipe()
	produced := make(chan error)
	go func() {
		err := produce(w)
		w.CloseWithError(err)
		produced <- err
	}()
	err := read(rdb.NewReader(r, copyOptions))
	r.Close()
	if produceErr := <-produced; produceErr != nil && !errors.Is(produceErr, io.ErrClosedPipe) {
		return produceErr
	}
	return err
}

// checkLoad reports what the target cannot store, and what would be overwritten without permission.
func (m *migration) checkLoad(to *client, produce func(io.Writer) error) error {
	if !m.To.FailsOver() && !to.isCluster() {
		info, err := to.info(to.host, "replication")
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
		if info["role"] == "slave" {
			return fmt.Errorf("%s is a replica: name its master", to.host)
		}
	}
	d := m.newDryRun(to)
	c := &collisions{migration: m, to: to, search: newDefinitions()}
	err := consume(produce, func(in *rdb.Reader) error {
		if !m.Replace {
			d.visit = func(r *rdb.Record) error { return c.add(in, r) }
		}
		return d.examineSnapshot(in)
	})
	if err != nil {
		return err
	}
	for db := range d.databases {
		if err := to.checkTargetDB(db); err != nil {
			m.report.problem("%v", err)
		}
	}
	return d.checkSupport()
}

// collisions finds what an RDB file would overwrite in the target. Equal functions and indexes do not count.
type collisions struct {
	*migration
	to        *client
	db        int
	keys      []string // keys of db that are not checked yet
	libraries []string // their code
	search    *definitions
}

// add handles the record that in has just returned.
func (c *collisions) add(in *rdb.Reader, r *rdb.Record) (err error) {
	switch r.Kind {
	case rdb.RecordKey:
		if int(r.DB) != c.db || len(c.keys) == keyBatchKeys {
			err = c.checkKeys()
		}
		c.db = int(r.DB)
		c.keys = append(c.keys, string(r.Name))
	case rdb.RecordFunction:
		c.libraries = append(c.libraries, string(r.Aux))
	case rdb.RecordAux:
		err = c.search.addRecord(in, r)
	case rdb.RecordEnd:
		err = errors.Join(c.checkKeys(), c.checkLibraries(), c.checkIndexes())
	}
	return err
}

func (c *collisions) checkKeys() error {
	_, err := c.to.findExisting(c.db, c.keys, c.report)
	c.keys = c.keys[:0]
	return err
}

// findExisting returns the keys that exist, and passes each to keyExists.
func (c *client) findExisting(db int, keys []string, r *report) (map[string]bool, error) {
	existing := map[string]bool{}
	replies, err := c.each(db, keys, func(key string) []string { return []string{"EXISTS", key} })
	for i, v := range replies {
		if v.IsError() {
			err = remote.ReplyError(v.Str)
		} else if v.Int != 0 {
			existing[keys[i]] = true
			r.keyExists(db, keys[i])
		}
	}
	if err != nil {
		return nil, fmt.Errorf("looking for keys in database %d of the target: %w", db, err)
	}
	return existing, nil
}

func (r *report) keyExists(db int, key string) {
	r.existing.Add(1)
	if !r.expectsExisting {
		r.problem("the key %.100q exists in database %d; --replace overwrites it", key, db)
	}
}

func (c *collisions) checkLibraries() error {
	if len(c.libraries) == 0 {
		return nil
	}
	byMaster, err := c.to.libraries()
	for _, existing := range byMaster {
		for name, code := range existing {
			differs := func(ours string) bool { return LibraryName(ours) == name && ours != code }
			if slices.ContainsFunc(c.libraries, differs) {
				c.report.once(c.report.problem, "another function library %q exists; --replace overwrites it", name)
			}
		}
	}
	return err
}

func (c *collisions) checkIndexes() error {
	if c.search.isEmpty() {
		return nil
	}
	existing, err := c.to.definitions()
	if err != nil {
		return err
	}
	for name, ours := range c.search.indexes {
		if theirs, ok := existing.indexes[name]; ok && !sameIndex(ours, theirs) {
			c.report.problem("another search index %.100q exists; --replace overwrites it", name)
		}
	}
	for alias, ours := range c.search.aliases {
		if theirs, ok := existing.aliases[alias]; ok && ours != theirs {
			c.report.problem("the alias %.100q names another index; --replace overwrites it", alias)
		}
	}
	return nil
}
