package scripting

import (
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
)

// SharedMemory returns the memory of scripts and functions that belongs to no event loop. The caller must run a survey
// (see keyspace.Worker.Survey) or hold the gate exclusively.
func (g *Scripting) SharedMemory() script.Memory {
	m := g.Lua.Memory()
	m.Add(g.replayRun.interpreter.Memory())
	return m
}

// LoopMemory returns the memory of an event loop's interpreter. The caller must be visiting the loop.
func (g *Scripting) LoopMemory(l *engine.Loop) script.Memory {
	return g.forLoop(l).script.interpreter.Memory()
}
