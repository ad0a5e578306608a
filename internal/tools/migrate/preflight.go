package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/keyspace/expirystream"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/fifo"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// preflight finds what would end a migration after it has changed, and perhaps emptied, the target. A dry run makes the
// same checks. Those that depend on an earlier run are in checkTarget.
func (m *migration) preflight() error {
	to, err := newClient(m.To, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer to.close()
	if err := m.checkOpen(to); err != nil {
		return err
	}
	replays := !m.Scan && !m.Once
	if m.source != nil {
		if err := cmp.Or(m.checkDistinct(to), m.checkSpool()); err != nil {
			return err
		}
		if err := m.checkSource(to); err != nil {
			return fmt.Errorf("source: %w", err)
		}
		if err := errors.Join(m.reportSettings(to), m.checkUsers(to)); err != nil {
			return err
		}
	} else {
		names, err := m.From.fileNames()
		if err == nil && !m.DryRun { // which reads them anyway
			err = m.checkFiles(to)
		}
		if err != nil {
			return err
		}
		replays = !isSnapshot(names)
	}
	if m.MissingKeys { // it changes nothing before its first write, and needs no state keys
		return nil
	}
	key := stateKeysFor(shard{endpoint: m.From}, m.Scope).checkpoint()
	commands := [][]string{
		{"GET", key}, {"SET", key, ""}, {"RESTORE", key, "0", ""}, {"SMEMBERS", key}, {to.deleteCommand(), key},
	}
	if m.Flush {
		commands = append(commands, []string{"FLUSHDB"})
	}
	for _, host := range to.masters() {
		if err := checkPermitted(m.To, host, commands, replays); err != nil {
			return fmt.Errorf("target: %w", err)
		}
	}
	return nil
}

// checkDistinct returns an error if the migration would write to a database that it reads: one of the same server, or
// of the master whose replica is the source. Addresses do not tell, because a cutover may have changed what a name
// means.
func (m *migration) checkDistinct(to *client) error {
	overlaps := m.Scope.DBs == nil
	for _, db := range m.Scope.DBs {
		_, isRead := m.Scope.db(db)
		overlaps = overlaps || isRead
	}
	if !overlaps {
		return nil
	}
	targets := map[string]string{} // by run_id, and by replication ID
	for _, host := range to.masters() {
		info, err := to.info(host, "replication")
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
		targets[to.runIDs[host]], targets[info["master_replid"]] = host, host
	}
	for _, host := range m.source.masters() {
		info, err := m.source.info(host, "replication")
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		id := m.source.runIDs[host]
		if info["role"] == "slave" && targets[id] == "" {
			id = info["master_replid"]
		}
		if target, ok := targets[id]; ok && strings.Trim(id, "0") != "" { // a hosted service may show no real IDs
			return fmt.Errorf("the migration would overwrite its own source: %s is the target %s, or a replica of it",
				host, target)
		}
	}
	return nil
}

// checkSpool returns an error if the snapshot could not be buffered.
func (m *migration) checkSpool() error {
	if m.Scan {
		return nil
	}
	spool := fifo.New(m.Spool, spoolFileSize)
	defer spool.Close()
	_, err := spool.Write([]byte{0})
	return err
}

// isUnavailable reports whether err says that a server lacks a command, or that the user may not run it.
func isUnavailable(err error) bool {
	reply, _ := errors.AsType[remote.ReplyError](err)
	return strings.Contains(string(reply), "NOPERM") || isUnknownCommand(err) // EXEC puts EXECABORT first
}

// checkPermitted returns an error if a server would refuse one of the commands whatever its data. It queues them in a
// transaction that it never executes. If replays is set, the server must also execute transactions.
func checkPermitted(server *Endpoint, host string, commands [][]string, replays bool) error {
	cn, err := server.Dial(host)
	if err != nil {
		return nil //nolint:nilerr // the migration waits for the server, or finds its successor
	}
	defer cn.Close()
	if replays {
		for _, command := range []string{"MULTI", "EXEC"} {
			if _, err := cn.Do(command); isUnavailable(err) {
				return fmt.Errorf("%s: %w", command, err)
			}
		}
	}
	if v, _ := cn.Do("MULTI"); v.Str != "OK" {
		return nil
	}
	for _, command := range commands {
		_, err := cn.Do(command...)
		reply, _ := errors.AsType[remote.ReplyError](err)
		if isUnavailable(err) || (reply.HasCode("READONLY") && !server.FailsOver()) {
			return fmt.Errorf("%s: %w", command[0], err)
		}
	}
	return nil
}

// checkSource tries the commands that the source will get later.
func (m *migration) checkSource(to *client) error {
	if err := m.planClosing(to); err != nil {
		return err
	}
	if m.Pause > 0 && !m.closesSource {
		switch _, err := m.source.run(0, "", "CLIENT", "PAUSE", "invalid", "WRITE"); {
		case !isUnavailable(err):
		case m.CutoverLag >= 0:
			return fmt.Errorf("--pause needs CLIENT PAUSE: %w", err)
		default: // the user may get this right before asking for the cutover
			m.report.warn("--pause will fail, unless the source allows CLIENT PAUSE by then: %v", err)
		}
	}
	if m.DryRun && !m.Scan { // a migration asks for the snapshot itself before it changes the target
		if err := m.checkReplication(); err != nil {
			return err
		}
	}
	if !m.Scan && m.Verify == 0 {
		return nil
	}
	if m.Scan {
		fingerprint, err := m.sourceFingerprint()
		if err != nil {
			return err
		}
		if fingerprint == "" {
			m.Verify = 1
			m.report.warn("INFO on the source does not show whether it is written to, so stop all writes before the " +
				"last pass. All keys are compared at the end")
		}
	}
	dbs, err := m.source.databases()
	for db := range dbs {
		if _, ok := m.Scope.db(db); ok && err == nil {
			err = m.checkKeys(db)
		}
	}
	return err
}

// checkReplication returns an error if the source would refuse to send a snapshot. It sends invalid requests, because
// a valid one would make the source fork.
func (m *migration) checkReplication() error {
	if _, err := m.source.run(0, "", "REPLREAD", "START", "?", "invalid"); !isUnavailable(err) {
		return nil
	}
	psync := []string{"PSYNC"}
	if m.source.hasFunctions() { // before Redis 7.0, a server sends a snapshot even for an invalid offset
		psync = append(psync, "?", "invalid")
	}
	for _, command := range [][]string{psync, {"REPLCONF", "invalid", "invalid"}} {
		if _, err := m.source.run(0, "", command...); isUnavailable(err) {
			return adviseScan(fmt.Errorf("%w (%w)", topology.ErrNoPSYNC, err))
		}
	}
	return nil
}

// checkKeys reads a key of a source database as a pass or a comparison does. If the user may read only some keys, it
// tries them all.
func (m *migration) checkKeys(db int) error {
	// No pattern that selects keys is meant to match this name.
	_, err := m.source.dumpKeys(db, []string{"\xff" + newToken()})
	readsAll, hasRead := err == nil, false
	err = m.source.scan(db, m.Scope.Match, func(keys []string) error {
		if len(keys) == 0 {
			return nil
		}
		if !hasRead {
			hasRead = true
			dumped, err := m.source.dumpKeys(db, keys[:1])
			if err != nil {
				return err
			}
			if err := dumped[0].err(); err != nil {
				return err
			}
		}
		if _, err := m.missing(db, keys); err != nil || !readsAll {
			return err
		}
		return errFound
	})
	if err != nil && !errors.Is(err, errFound) {
		return err
	}
	if !m.Scan || !m.source.vermilion {
		return nil
	}
	pattern := m.Scope.Match // a user with rights for only these keys cannot ask for others
	if readsAll {
		pattern = expirystream.Marker + "*"
	}
	return m.source.scan(db, pattern, m.refuseExpiryStreams)
}

// refuseExpiryStreams returns an error if a pass would copy an expiry stream. No order of the keys makes that safe: a
// key that expires after its stream has been read, and before its own turn, reaches the target in neither form, and
// each pass overwrites the entries that the target has added. Only Vermilion has such streams, and it can replicate.
func (m *migration) refuseExpiryStreams(keys []string) error {
	i := slices.IndexFunc(keys, func(key string) bool {
		return strings.HasPrefix(key, expirystream.Marker) && m.Scope.includes([]byte(key))
	})
	if i < 0 || !m.source.vermilion || !m.Scope.includesKind(rdb.KindStream) {
		return nil
	}
	return fmt.Errorf("--scan would lose entries of the expiry stream %.100q: leave out that option", keys[i])
}

// checkFiles reads the source files to their end, and checks that the target has their databases.
func (m *migration) checkFiles(to *client) error {
	dbs := map[int]int64{}
	err := m.readFiles("checking", func(in *rdb.Reader) error {
		for {
			r, err := in.Next()
			switch {
			case err != nil || r.Kind == rdb.RecordEnd:
				return err
			case r.Kind == rdb.RecordCommand:
				return errCommandAmongKeys
			case r.Kind == rdb.RecordKey:
				dbs[int(r.DB)]++
			}
		}
	}, func(_ string, rest io.Reader) error {
		if m.MissingKeys { // it replays no commands
			return nil
		}
		commands := aof.NewReader(rest, 0)
		args, err := commands.Next()
		for ; err == nil; args, err = commands.Next() {
			noteSelect(dbs, args)
		}
		if err == io.EOF || errors.Is(err, aof.ErrTruncated) {
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return m.checkDatabases(to, slices.Sorted(maps.Keys(dbs)))
}

// noteSelect adds the database that a command selects, if any, to the numbers of keys in dbs.
func noteSelect(dbs map[int]int64, args [][]byte) {
	if len(args) == 2 && strings.EqualFold(string(args[0]), "SELECT") {
		if db, err := strconv.Atoi(string(args[1])); err == nil && dbs[db] == 0 {
			dbs[db] = 0
		}
	}
}
