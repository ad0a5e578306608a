package command

import (
	"fmt"

	"vermilion/internal/cmdtable"
)

// families lists the handlers of all command families. The function budgeted wraps handlers so that they run under
// per-command CPU and memory limits.
var families = []Handlers{
	stringHandlers,
	bitmapHandlers,
	hyperloglogHandlers,
	hashHandlers,
	hashExpiryHandlers,
	setHandlers,
	setExpiryHandlers,
	zsetHandlers,
	geoHandlers,
	listHandlers,
	streamHandlers,
	blockingHandlers,
	bloomHandlers, budgeted(budgetedBloomHandlers),
	cuckooHandlers, budgeted(budgetedCuckooHandlers),
	arrayHandlers, budgeted(arraySearchHandlers),
	budgeted(countMinHandlers), budgeted(jsonHandlers), budgeted(vectorSetHandlers), budgeted(suggestionHandlers),
	budgeted(topKHandlers), budgeted(tDigestHandlers),
	timeSeriesHandlers,
	genericHandlers,
	budgeted(dumpHandlers),
}

// Bind stores every handler in table, indexed by the ID of its row (command table entry). It panics if a handler has no
// row or if two handlers have the same name. Either case is a bug that this package's tests catch.
func Bind(table []Handler) {
	for _, family := range families {
		for name, h := range family {
			row := cmdtable.ServerTable().LookupFullName([]byte(name))
			if row == nil {
				panic(fmt.Sprintf("BUG: command: handler %q has no row in cmdtable", name))
			}
			if table[row.ID] != nil {
				panic(fmt.Sprintf("BUG: command: %q is bound twice", name))
			}
			table[row.ID] = h
		}
	}
}
