package command

import (
	"fmt"

	"vermilion/internal/cmdtable"
)

// families are the handlers of all files.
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
	arrayHandlers, budgeted(arraySearchHandlers),
	budgeted(filterHandlers), budgeted(jsonHandlers), budgeted(vectorSetHandlers), budgeted(suggestionHandlers),
	genericHandlers,
	budgeted(dumpHandlers),
}

// Bind puts every handler into table at its row's ID. It panics on a handler without a row and on a name bound twice:
// both are mistakes in this package, found by its tests.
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

// Module is one of Redis whose commands are part of this server.
type Module struct {
	Name    string
	Version int64 // that has the same commands
}

// BuiltIn are these modules.
var BuiltIn = []Module{{"ReJSON", 80800}, {"search", 80800}, {"vectorset", 1}}
