package script

import (
	"time"

	"vermilion/internal/script/lua"
)

var started = time.Now()

// osFunctions is the os library. The sandbox exposes only os.clock.
var osFunctions = []libraryFunc{
	{"clock", func(c call) int { return c.Return(lua.Number(time.Since(started).Seconds())) }},
}
