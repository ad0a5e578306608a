package migrate

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/persist/rdb"
)

// kinds counts values by type.
type kinds [rdb.Kinds]int64

func (k kinds) String() string {
	var parts []string
	for kind, n := range k {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", rdb.Kind(kind), n))
		}
	}
	return strings.Join(parts, ", ")
}

// dryRun tells what there is to move, and what the target cannot take, and changes nothing.
func (m *migration) dryRun() error {
	to, err := newClient(m.To, "", m.Patience, m.report.say)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	defer to.close()
	dbs, err := m.from.databases()
	if err != nil {
		return err
	}
	for db, has := range dbs {
		there, ok := m.Scope.db(db)
		if !ok {
			m.report.say("database %d: %d keys stay", db, has.keys)
			continue
		}
		m.report.say("database %d: %d keys, into database %d", db, has.keys, there)
		if _, err := to.run(there, "", "PING"); err != nil {
			m.report.problem("database %d has no place in the target: %v", db, err)
		}
	}
	taken, err := m.taken(to)
	if err != nil {
		return err
	}
	for _, db := range taken {
		m.report.problem("the target has keys in database %d", db)
	}
	if err := m.countKinds(to, dbs); err != nil {
		return err
	}
	return m.result(m.unknownCommands(to))
}

// countKinds tells how many values of each type there are.
func (m *migration) countKinds(to *client, dbs map[int]population) error {
	var n kinds
	limit := limiter{perSecond: m.KeysPerSecond}
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err := m.from.scan(db, m.Scope.Match, func(keys []string) error {
			limit.wait(len(keys))
			units := make([]*unit, len(keys))
			for i, key := range keys {
				units[i] = m.from.command(key, "TYPE", key)
			}
			if len(units) == 0 {
				return nil
			}
			err := m.from.do(db, units...)
			for _, u := range units {
				if len(u.replies) > 0 {
					n.add(u.replies[0].Str)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	m.report.say("keys by type: %s", n)
	m.judge(n, to.format)
	return nil
}

// add counts a value of a type as TYPE replies it.
func (k *kinds) add(name string) {
	for kind := range rdb.Kind(rdb.KindModule) {
		if kind.String() == name {
			k[kind]++
			return
		}
	}
	if name != "none" {
		k[rdb.KindModule]++
	}
}

// judge tells which types the target does not have.
func (m *migration) judge(n kinds, format int) {
	if n[rdb.KindStream] > 0 && format < 9 {
		m.report.problem("%d streams: the target is older than Redis 5.0", n[rdb.KindStream])
	}
	if n[rdb.KindArray] > 0 && !rdb.TypeArray.In(format) {
		m.report.problem("%d arrays: the target has none", n[rdb.KindArray])
	}
	if n[rdb.KindModule] > 0 {
		m.report.problem("%d values of modules: the target needs the same modules", n[rdb.KindModule])
	}
}

// unknownCommands tells which commands that change data were used at the source, and are unknown to the target.
func (m *migration) unknownCommands(to *client) error {
	v, err := m.from.run(0, "", "INFO", "commandstats")
	if err != nil {
		return err
	}
	var names []string
	for field := range readInfo(v.Str) {
		name, _, _ := strings.Cut(strings.TrimPrefix(field, "cmdstat_"), "|")
		row := cmdtable.Lookup([]byte(name))
		if strings.HasPrefix(field, "cmdstat_") && (row == nil || row.Flags&cmdtable.Write != 0 || name == "function") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) == 0 {
		return nil
	}
	known, err := to.run(0, "", append([]string{"COMMAND", "INFO"}, names...)...)
	if err != nil {
		return err
	}
	for i, e := range known.Elems {
		if e.Null || len(e.Elems) == 0 {
			m.report.problem("%s was used, and is unknown to the target", strings.ToUpper(names[i]))
		}
	}
	return nil
}

// dryRunFiles is dryRun for files, of which snapshots are read.
func (m *migration) dryRunFiles(names []string) error {
	to, err := newClient(m.To, "", m.Patience, m.report.say)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	defer to.close()
	var n kinds
	libraries := 0
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		in := bufio.NewReader(file)
		if !isRDB(in) {
			m.report.say("%s: commands", name)
			continue
		}
		r := rdb.NewReader(in, rdb.ReadOptions{})
		for {
			rec, err := r.Next()
			if err == io.EOF {
				break
			}
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			_, wanted := m.Scope.db(int(rec.DB))
			switch {
			case rec.Kind == rdb.RecordFunction:
				libraries++
			case rec.Kind == rdb.RecordCommand:
				return fmt.Errorf("%s: %w", name, errCommandAmongKeys)
			case rec.Kind == rdb.RecordKey && wanted && m.Scope.wants(rec.Name):
				n[rec.Type.Kind()]++
			}
		}
		m.report.say("%s: %s", name, n)
	}
	if libraries > 0 && to.format < 10 {
		m.report.problem("%d libraries of functions: the target is older than Redis 7.0", libraries)
	}
	m.judge(n, to.format)
	return m.result(nil)
}
