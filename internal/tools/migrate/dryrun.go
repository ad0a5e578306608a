package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
)

// dryRun finds the problems that a migration would report, without changing anything.
type dryRun struct {
	*migration
	to        *client
	writer    *writer          // encodes values as the copy would, and counts what is lost
	types     map[string]int64 // the number of keys of each type, by the name that TYPE reports
	databases map[int]int64    // the number of keys in each source database
	engines   map[string]int   // the number of function libraries for each engine

	visit func(*rdb.Record) error // if not nil, receives each record of a snapshot
}

func (m *migration) newDryRun(to *client) *dryRun {
	return &dryRun{migration: m, to: to, writer: &writer{capabilities: to.capabilities},
		types: map[string]int64{}, databases: map[int]int64{}, engines: map[string]int{}}
}

// dryRun reports what would be migrated and what the target does not support.
func (m *migration) dryRun() error {
	to, err := newClient(m.To, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer to.close()
	d := m.newDryRun(to)
	examine := d.examineServer
	if m.source == nil {
		examine = d.examineFiles
	}
	if err := examine(); err != nil {
		return err
	}
	return errors.Join(d.checkDatabases(), d.checkSupport())
}

// checkSupport reports what the target cannot store of the examined data.
func (d *dryRun) checkSupport() error {
	d.writer.reportLosses(d.report)
	return errors.Join(d.checkEngines(), d.checkTypes())
}

// checkEngines reports the function libraries for which the target has no engine.
func (d *dryRun) checkEngines() error {
	const format = "%d function libraries cannot be copied: the target "
	for _, engine := range slices.Sorted(maps.Keys(d.engines)) {
		if !d.to.hasFunctions() {
			d.report.problem(format+"is older than Redis 7.0", d.engines[engine])
			continue
		}
		ok, err := d.to.hasEngine(engine)
		if err != nil {
			return fmt.Errorf("listing the target's function engines: %w", err)
		}
		if !ok {
			d.report.problem(format+"has no engine %.100q", d.engines[engine], engine)
		}
	}
	return nil
}

// checkDatabases reports the databases of the source, and whether the target can take them.
func (d *dryRun) checkDatabases() error {
	for _, db := range slices.Sorted(maps.Keys(d.databases)) {
		targetDB, ok := d.Scope.db(db)
		if !ok {
			d.report.printf("database %d: %d keys, not selected", db, d.databases[db])
			continue
		}
		d.report.printf("database %d: %d keys, into database %d", db, d.databases[db], targetDB)
		if err := d.to.checkTargetDB(targetDB); err != nil {
			d.report.problem("%v", err)
		}
	}
	if d.Flush || d.Replace {
		return nil
	}
	nonEmpty, err := d.nonEmptyDBs(d.to)
	for _, db := range nonEmpty {
		d.report.problem("the target has keys in database %d", db)
	}
	return err
}

// kindNamed returns the kind of the type for which TYPE reports the given name.
func kindNamed(name string) rdb.Kind {
	for kind := range rdb.Kind(rdb.KindModule) {
		if kind.String() == name {
			return kind
		}
	}
	return rdb.KindModule
}

// checkTypes reports the number of keys of each type, and the types that the target cannot store.
func (d *dryRun) checkTypes() error {
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(d.types)) {
		counts = append(counts, fmt.Sprintf("%s %d", name, d.types[name]))
		supported, err := d.supports(name)
		if err != nil {
			return err
		}
		if !supported {
			d.report.problem("%d keys of type %s cannot be copied: the target does not support the type",
				d.types[name], name)
		}
	}
	d.report.printf("keys by type: %s", strings.Join(counts, ", "))
	return nil
}

// supports reports whether the target can store a type.
func (d *dryRun) supports(name string) (bool, error) {
	switch kindNamed(name) {
	case rdb.KindStream:
		return rdb.TypeStream.In(d.to.rdbVersion), nil
	case rdb.KindArray:
		return rdb.TypeArray.In(d.to.rdbVersion), nil
	case rdb.KindModule:
	default:
		return true, nil
	}
	if t, ok := moduleTypes[name]; ok {
		unknown, err := d.to.unknownCommands([]string{t.command})
		return len(unknown) == 0, err
	}
	if d.source == nil {
		return false, nil
	}
	// No command tells which module implements a type, so the target must have all modules of the source.
	needed, err := d.source.modules()
	present, targetErr := d.to.modules()
	lacksOne := slices.ContainsFunc(needed, func(name string) bool { return !slices.Contains(present, name) })
	return len(needed) > 0 && !lacksOne, errors.Join(err, targetErr)
}

// examineValue counts what the target would lose of a value.
func (d *dryRun) examineValue(r *rdb.Record, readValue func(rdb.Visitor) error) {
	checkLinks(r, &d.Scope, d.to, d.report)
	if kind := r.Type.Kind(); kind != rdb.KindHash && kind != rdb.KindSet && kind != rdb.KindStream {
		return
	}
	if !r.Streamed && d.writer.canRestore(r) {
		return
	}
	r.NoEvict = false // the callers count it, for keys of all types
	err := d.writer.writeStreamed(r, readValue, func() error {
		d.writer.script.Buf, d.writer.script.N = d.writer.script.Buf[:0], 0
		return nil
	})
	if err != nil && !errors.Is(err, rdb.ReasonEmptyKey) {
		d.report.problem("%.100q cannot be copied: %v", r.Name, err)
	}
}

// examineServer examines a source that is a server or a cluster.
func (d *dryRun) examineServer() error {
	dbs, err := d.source.databases()
	if err != nil {
		return err
	}
	limit := limiter{perSecond: d.KeysPerSecond}
	for db, size := range dbs {
		d.databases[db] = size.keys
		if _, ok := d.Scope.db(db); !ok {
			continue
		}
		err := d.source.scan(db, d.Scope.Match, func(keys []string) error {
			limit.wait(len(keys))
			keys = slices.DeleteFunc(keys, func(key string) bool { return !d.Scope.includes([]byte(key)) })
			return d.examineKeys(db, size, keys)
		})
		if err != nil {
			return err
		}
	}
	all, err := d.sourceLibraries()
	for _, code := range all {
		d.engines[engineName(code)]++
	}
	return errors.Join(err, d.examineSearch(), d.examineCommands())
}

// examineKeys counts keys by type. It reads only the values of which the target may lose a part.
func (d *dryRun) examineKeys(db int, size dbSize, keys []string) error {
	types, err := d.source.each(db, keys, func(key string) []string { return []string{"TYPE", key} })
	if err != nil {
		return err
	}
	var selected, doubtful []string
	for i, v := range types {
		if v.Str == "none" || !d.Scope.includesKind(kindNamed(v.Str)) {
			continue
		}
		d.types[v.Str]++
		selected = append(selected, keys[i])
		if d.mayLosePart(v.Str, size) {
			doubtful = append(doubtful, keys[i])
		}
	}
	dumped, err := d.source.dumpKeys(db, doubtful)
	for _, k := range dumped {
		if !k.exists() {
			continue
		}
		r, inexact, err := k.record(db)
		if err != nil {
			d.report.problem("%.100q cannot be copied: %v", k.name, err)
			continue
		}
		if d.Scan {
			d.report.inexact(k.name, inexact)
		}
		d.examineValue(r, decoderOf(r))
	}
	if err != nil || !d.source.noEvict || d.to.noEvict {
		return err
	}
	flags, err := d.source.each(db, selected, func(key string) []string { return []string{"BLESS", "GET", key} })
	for _, v := range flags {
		d.writer.protections += int64(len(v.Elems))
	}
	return err
}

// mayLosePart reports whether the target may lose a part of a value of the named type, in a database of the given size.
func (d *dryRun) mayLosePart(name string, size dbSize) bool {
	switch kindNamed(name) {
	case rdb.KindHash:
		return size.elementExpires > 0 && !d.to.hasFieldTTLs()
	case rdb.KindSet:
		return size.elementExpires > 0 && !d.to.memberTTLs
	case rdb.KindStream:
		return !rdb.TypeStream5.In(d.to.rdbVersion)
	}
	return name == seriesType && (d.Scan || d.Scope.mayBreakLinks(d.to))
}

// examineSearch examines the search definitions of a server.
func (d *dryRun) examineSearch() error {
	all, err := d.source.definitions()
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if all.namesOnly && d.Scan {
		if err := d.reportDictionaries(); err != nil {
			return err
		}
	}
	return d.checkDefinitions(all)
}

// checkDefinitions reports the search definitions that cannot be copied.
func (d *dryRun) checkDefinitions(all *definitions) error {
	if all.isEmpty() || !d.search.selected() {
		return nil
	}
	d.report.printf("%d search indexes", len(all.indexes))
	unknown, err := d.to.unknownCommands([]string{"FT._DROPINDEXIFX"})
	if len(unknown) > 0 {
		d.report.problem("%d search indexes and %d dictionaries cannot be copied: %s", len(all.indexes),
			len(all.dictionaries), noSearch)
		return nil
	}
	for name, commands := range all.indexes {
		create := []string{"FT.CREATE", name}
		if !all.namesOnly {
			create = commands[0]
		}
		reason := d.search.obstacle(create, d.source != nil)
		if all.namesOnly && d.Scan {
			reason = unreadableIndex
		}
		if reason != "" {
			d.report.problem("the search index %.100q cannot be copied: %s", name, reason)
		}
	}
	return err
}

// examineCommands reports the write commands that have been used on the source but are unknown to the target.
func (d *dryRun) examineCommands() error {
	used, err := d.source.usedCommands()
	if err != nil {
		return err
	}
	unknown, err := d.to.unknownCommands(used)
	if err != nil || len(unknown) == 0 {
		return err
	}
	infos, err := d.source.run(0, "", append([]string{"COMMAND", "INFO"}, unknown...)...)
	for i, info := range infos.Elems {
		const flags = 2
		isWrite := len(info.Elems) > flags &&
			slices.ContainsFunc(info.Elems[flags].Elems, func(flag resp.Value) bool { return flag.Str == "write" })
		if isWrite && !strings.HasPrefix(unknown[i], "_") { // internal commands do not come from applications
			d.report.problem(unknownToTarget, strings.ToUpper(unknown[i]))
		}
	}
	return err
}

const unknownToTarget = "%s is used on the source but is unknown to the target"

// examineFiles examines a source that consists of RDB and AOF files.
func (d *dryRun) examineFiles() error {
	return d.readFiles("checking", d.examineSnapshot, d.examineAOF)
}

// examineAOF examines the commands in a file. Of a command, it examines only the name, the database that it selects,
// and the engine of a function library.
func (d *dryRun) examineAOF(name string, rest io.Reader) error {
	used := map[string]bool{}
	commands := aof.NewReader(rest, 0)
	args, err := commands.Next()
	for ; err == nil; args, err = commands.Next() {
		noteSelect(d.databases, args)
		if reason := refusal(rowOf(args), args); reason != "" {
			d.report.once(d.report.problem, "%s", reason)
		} else if command := strings.ToUpper(string(args[0])); !strings.HasPrefix(command, "_") {
			used[command] = true
		}
		if len(args) > 2 && bytes.EqualFold(args[0], []byte("FUNCTION")) && bytes.EqualFold(args[1], []byte("LOAD")) {
			d.engines[engineName(string(args[len(args)-1]))]++
		}
	}
	if errors.Is(err, aof.ErrTruncated) {
		d.report.problem("%s ends in the middle of a command", name)
	} else if err != io.EOF {
		return err
	}
	unknown, err := d.to.unknownCommands(slices.Sorted(maps.Keys(used)))
	for _, command := range unknown {
		d.report.problem(unknownToTarget, command)
	}
	return err
}

// examineSnapshot examines an RDB file.
func (d *dryRun) examineSnapshot(in *rdb.Reader) error {
	search := newDefinitions()
	for {
		r, err := in.Next()
		if err == nil && d.visit != nil {
			err = d.visit(r)
		}
		if err != nil {
			return err
		}
		switch r.Kind {
		case rdb.RecordKey:
			d.examineRecord(r, in.Value)
		case rdb.RecordFunction:
			d.engines[engineName(string(r.Aux))]++
		case rdb.RecordAux, rdb.RecordModuleAux:
			d.search.read(search, in, r)
		case rdb.RecordCommand:
			return errCommandAmongKeys
		case rdb.RecordEnd:
			return d.checkDefinitions(search)
		}
	}
}

// examineRecord examines a key of an RDB file.
func (d *dryRun) examineRecord(r *rdb.Record, readValue func(rdb.Visitor) error) {
	d.databases[int(r.DB)]++
	kind := r.Type.Kind()
	if _, ok := d.Scope.db(int(r.DB)); !ok || !d.Scope.includes(r.Name) || !d.Scope.includesKind(kind) {
		return
	}
	if kind == rdb.KindModule && r.Streamed {
		d.report.problem("%.100q cannot be copied: it is larger than 512 MB", r.Name)
		return
	}
	d.types[typeName(r)]++
	if r.NoEvict && !d.to.noEvict {
		d.writer.protections++
	}
	d.examineValue(r, readValue)
}
