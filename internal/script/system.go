package script

import (
	"time"

	"vermilion/internal/script/lua"
)

var started = time.Now()

// systemFunctions are the table os. A script may measure time, and nothing else of the system.
var systemFunctions = []named{
	{"clock", func(c call) int { return c.Return(lua.Number(time.Since(started).Seconds())) }},
}
