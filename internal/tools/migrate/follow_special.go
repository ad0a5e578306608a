package migrate

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types/probabilistic"
)

// processDefinition handles a command that changes search definitions.
func (f *follower) processDefinition(args [][]byte) error {
	if f.search == nil {
		return nil
	}
	// With a checkpoint before each such command, an interruption repeats at most one of them.
	if err := f.flush(); err != nil {
		return err
	}
	return f.search.apply(f.target, toStrings(args), false)
}

// processCatalogRecord handles _FT.APPLY, with which a node of a Vermilion cluster records the versions of its search
// definitions, and the definitions that it has received from other nodes.
func (f *follower) processCatalogRecord(args [][]byte) {
	if f.search == nil || f.search.provisional || !f.search.selected() || len(args) < 2 {
		return
	}
	if bytes.EqualFold(args[1], []byte("MERGE")) || bytes.EqualFold(args[1], []byte("RESET")) {
		f.report.once(f.report.problem, "search definitions that the source has received from other nodes of its "+
			"cluster were not copied")
	}
}

// processXAdd handles XADD. A replicated XADD has an explicit ID, which the target accepts together with IDMP or
// IDMPAUTO only from its own master. The idempotent ID is therefore recorded with a second command.
func (f *follower) processXAdd(row *cmdtable.Row, args [][]byte) error {
	option, idAt := findIdempotency(args)
	if option == 0 {
		return f.processKeys(row, "xadd", args)
	}
	id := args[idAt]
	if string(id) == "*" { // the source detected a duplicate and added nothing
		return nil
	}
	iid, optionEnd := args[option+2], option+3
	if bytes.EqualFold(args[option], []byte("IDMPAUTO")) {
		iid, optionEnd = streampack.ContentID(args[idAt+1:]), option+2
	}
	if err := f.processKeys(row, "xadd", slices.Concat(args[:option], args[optionEnd:])); err != nil {
		return err
	}
	if f.target.idempotency {
		record := [][]byte{[]byte("XIDMPRECORD"), args[1], args[option+1], iid, id}
		return f.processKeys(cmdtable.Lookup(record[0]), "xidmprecord", record)
	}
	if _, ok := f.scope.db(f.db); ok && f.scope.includes(args[1]) {
		f.report.once(f.report.problem, "the idempotent IDs of XADD are lost: the target does not support XIDMPRECORD")
	}
	return nil
}

// findIdempotency returns the indexes of the option IDMP or IDMPAUTO and of the ID in the arguments of XADD. option is
// 0 if there is no such option.
func findIdempotency(args [][]byte) (option, id int) {
	for i := 2; i < len(args); i++ {
		switch strings.ToLower(string(args[i])) {
		case "idmp":
			option = i
			i += 2
		case "idmpauto":
			option = i
			i++
		case "maxlen", "minid", "limit":
			i++
			if i < len(args) && (string(args[i]) == "~" || string(args[i]) == "=") {
				i++
			}
		case "nomkstream", "keepref", "delref", "acked":
		default:
			if (len(args)-i)%2 == 0 { // a field without a value, which the target will reject
				return 0, 0
			}
			return option, i
		}
	}
	return 0, 0
}

// createFilterScript creates a Bloom filter from its header, unless the key exists.
const createFilterScript = `if redis.call('EXISTS', KEYS[1]) == 0 then
	redis.call('BF.LOADCHUNK', KEYS[1], 1, ARGV[1])
end`

// processNewFilter handles BF.RESERVE and BF.INSERT. Redis replicates them as they were sent, but Vermilion would give
// a small filter more bits than the source has. Such a filter is therefore created from its header.
func (f *follower) processNewFilter(row *cmdtable.Row, args [][]byte) error {
	s, ok := filterSettings(row.Name, toStrings(args[2:]))
	padded := s
	padded.Pad = true
	if !ok || !f.target.vermilion || bytes.Equal(s.Header(), padded.Header()) {
		return f.processKeys(row, row.Name, args)
	}
	create := resp.Args("EVAL", createFilterScript, "1", string(args[1]), string(s.Header()))
	if err := f.processKeys(rowOf(create), "eval", create); err != nil || row.Name == "bf.reserve" {
		return err
	}
	return f.processKeys(row, row.Name, args)
}

// filterSettings parses the arguments that follow the key of BF.RESERVE or BF.INSERT, with the defaults of Redis. ok is
// false if the command cannot create a filter, or has an unknown option.
func filterSettings(name string, words []string) (s probabilistic.BloomSettings, ok bool) {
	s = probabilistic.BloomSettings{Capacity: 100, ErrorRate: 0.01, Expansion: 2}
	if name == "bf.reserve" {
		words = append([]string{"ERROR", words[0], "CAPACITY"}, words[1:]...)
	}
	for len(words) > 0 && !strings.EqualFold(words[0], "ITEMS") {
		option, value := strings.ToUpper(words[0]), ""
		words = words[1:]
		if option != "NONSCALING" && len(words) > 0 {
			value, words = words[0], words[1:]
		}
		var err error
		switch option {
		case "NONSCALING":
			s.NonScaling = true
		case "ERROR":
			s.ErrorRate, err = strconv.ParseFloat(value, 64)
		case "CAPACITY":
			s.Capacity, err = strconv.ParseInt(value, 10, 64)
		case "EXPANSION":
			s.Expansion, err = strconv.ParseInt(value, 10, 64)
		default:
			return s, false
		}
		if err != nil {
			return s, false
		}
	}
	s.NonScaling = s.NonScaling || s.Expansion == 0
	return s, s.ErrorRate > 0
}

// remapDBArg rewrites the destination database of MOVE or COPY to the target's numbering, and reports whether the
// target can run the command. If it cannot, remapDBArg marks the keys dirty, each in its own database.
func (f *follower) remapDBArg(row *cmdtable.Row, args [][]byte) (bool, error) {
	isMove := row.Name == "move"
	at, destination := 2, args[1]
	if !isMove {
		at, destination = 0, args[2]
		for i := 3; i+1 < len(args); i++ {
			if bytes.EqualFold(args[i], []byte("db")) {
				at = i + 1
			}
		}
	}
	if at == 0 {
		return true, nil
	}
	srcDB, err := parseDB(args[at])
	if err != nil {
		return false, err
	}
	db, toSelected := f.scope.db(srcDB)
	_, fromSelected := f.scope.db(f.db)
	keysSelected := f.scope.includes(args[1]) && f.scope.includes(destination)
	isDirty := f.dirty[dirtyEntry(f.db, args[1])] || f.dirty[dirtyEntry(srcDB, destination)]
	if toSelected && fromSelected && keysSelected && !isDirty {
		args[at] = strconv.AppendInt(nil, int64(db), 10)
		return true, nil
	}
	f.markKeyDirty(srcDB, destination)
	if isMove {
		f.markKeyDirty(f.db, args[1])
	}
	return false, nil
}

// mayCreatePath reports whether the effect of a command depends on json-auto-create-deep-paths.
func mayCreatePath(name []byte) bool {
	const prefix = "json."
	if len(name) < len(prefix) || !bytes.EqualFold(name[:len(prefix)], []byte(prefix)) {
		return false
	}
	switch strings.ToLower(string(name[len(prefix):])) {
	case "set", "mset", "merge", "arrappend", "arrinsert", "numincrby", "strappend":
		return true
	}
	return false
}

// matchedNothing reports whether v is the reply of a JSON command whose path does not exist.
func matchedNothing(v resp.Value) bool {
	return v.Null || v.Str == "[]" || (v.Type == resp.TypeArray && len(v.Elems) == 0)
}

// canRestore reports whether the target may be sent the payload of a RESTORE command.
func (f *follower) canRestore(args [][]byte) bool {
	if f.target.vermilion {
		return true
	}
	r, err := recordOf(0, "", string(args[3]))
	return err != nil || !hasAmbiguousEntry(new(rdb.Decoder), r) // the target rejects one that is damaged
}
