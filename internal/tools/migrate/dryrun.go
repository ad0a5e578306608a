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

// kindCounts counts values by type.
type kindCounts [rdb.Kinds]int64

func (k kindCounts) String() string {
	var parts []string
	for kind, n := range k {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", rdb.Kind(kind), n))
		}
	}
	return strings.Join(parts, ", ")
}

// dryRun reports what would be migrated and what the target does not support, without changing anything.
func (m *migration) dryRun() error {
	to, err := newClient(m.To, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer to.close()
	dbs, err := m.source.databases()
	if err != nil {
		return err
	}
	for db, size := range dbs {
		targetDB, ok := m.Scope.db(db)
		if !ok {
			m.report.logf("database %d: %d keys, not selected", db, size.keys)
			continue
		}
		m.report.logf("database %d: %d keys, into database %d", db, size.keys, targetDB)
		if _, err := to.run(targetDB, "", "PING"); err != nil {
			m.report.problem("database %d cannot be selected in the target: %v", db, err)
		}
	}
	nonEmpty, err := m.nonEmptyDBs(to)
	if err != nil {
		return err
	}
	for _, db := range nonEmpty {
		m.report.problem("the target has keys in database %d", db)
	}
	if err := m.countKinds(to, dbs); err != nil {
		return err
	}
	return m.result(m.unknownCommands(to))
}

// countKinds reports the number of values of each type.
func (m *migration) countKinds(to *client, dbs map[int]dbSize) error {
	var n kindCounts
	limit := limiter{perSecond: m.KeysPerSecond}
	for db := range dbs {
		if _, ok := m.Scope.db(db); !ok {
			continue
		}
		err := m.source.scan(db, m.Scope.Match, func(keys []string) error {
			limit.wait(len(keys))
			reqs := make([]*request, len(keys))
			for i, key := range keys {
				reqs[i] = m.source.command(key, "TYPE", key)
			}
			if len(reqs) == 0 {
				return nil
			}
			err := m.source.do(db, reqs...)
			for _, req := range reqs {
				if len(req.replies) > 0 {
					n.add(req.replies[0].Str)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	m.report.logf("keys by type: %s", n)
	m.reportUnsupported(n, to.rdbVersion)
	return nil
}

// add counts one value. name is the value's type, as the TYPE command returns it.
func (k *kindCounts) add(name string) {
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

// reportUnsupported reports a problem for each type in n that a target with the given RDB version may not support.
func (m *migration) reportUnsupported(n kindCounts, rdbVersion int) {
	if n[rdb.KindStream] > 0 && rdbVersion < 9 {
		m.report.problem("%d streams cannot be copied: the target is older than Redis 5.0", n[rdb.KindStream])
	}
	if n[rdb.KindArray] > 0 && !rdb.TypeArray.In(rdbVersion) {
		m.report.problem("%d arrays cannot be copied: the target does not support arrays", n[rdb.KindArray])
	}
	if n[rdb.KindModule] > 0 {
		m.report.problem("%d module values require the same modules in the target", n[rdb.KindModule])
	}
}

// unknownCommands reports the write commands that have been used on the source but are unknown to the target.
func (m *migration) unknownCommands(to *client) error {
	v, err := m.source.run(0, "", "INFO", "commandstats")
	if err != nil {
		return err
	}
	var names []string
	for field := range readInfo(v.Str) {
		name, _, _ := strings.Cut(strings.TrimPrefix(field, "cmdstat_"), "|")
		row := cmdtable.Lookup([]byte(name))
		if strings.HasPrefix(field, "cmdstat_") &&
			(row == nil || row.Flags&cmdtable.Write != 0 || name == "function") && !slices.Contains(names, name) {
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
			m.report.problem("%s is used on the source but is unknown to the target", strings.ToUpper(names[i]))
		}
	}
	return nil
}

// dryRunFiles is dryRun for a file source. It examines only RDB data, not the commands in an AOF.
func (m *migration) dryRunFiles(names []string) error {
	to, err := newClient(m.To, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer to.close()
	var n kindCounts
	libraries := 0
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		in := bufio.NewReader(file)
		if !isRDB(in) {
			m.report.logf("%s: contains commands, which a dry run does not examine", name)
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
			case rec.Kind == rdb.RecordKey && wanted && m.Scope.includes(rec.Name):
				n[rec.Type.Kind()]++
			}
		}
		m.report.logf("%s: %s", name, n)
	}
	if libraries > 0 && to.rdbVersion < 10 {
		m.report.problem("%d function libraries cannot be copied: the target is older than Redis 7.0", libraries)
	}
	m.reportUnsupported(n, to.rdbVersion)
	return m.result(nil)
}
