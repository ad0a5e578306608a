package command

import (
	"bytes"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/types/timeseries"
)

// IsCacheable reports whether the reply of a read-only command changes only with writes to the keys that it names, or
// with the time. It errs towards false.
func IsCacheable(row *cmdtable.Row, args [][]byte) bool {
	switch {
	case row.Name == "sort_ro": // BY and GET read the keys that their patterns form
		return !slices.ContainsFunc(args[2:], func(arg []byte) bool { return bytes.IndexByte(arg, '*') >= 0 })
	case row.Cats&cmdtable.CatTimeSeries != 0: // these read the series that compaction rules link
		return row.Name != "ts.info" && timeseries.IndexOf(args, "latest") < 0
	case row.Name == "ft.get" || row.Name == "ft.mget": // these depend on an index
		return false
	}
	return row.Name != "tdigest.info" // it counts the nodes, which reads merge
}
