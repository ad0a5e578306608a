package info

import (
	"fmt"
	"runtime/debug"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

func (o *Observer) memoryHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"memory|doctor":       o.memoryDoctor,
		"memory|help":         memoryHelp,
		"memory|malloc-stats": memoryMallocStats,
		"memory|purge":        memoryPurge,
		"memory|stats":        o.memoryStats,
	}
}

func memoryHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"DOCTOR", "Look for problems with memory and advise.",
		"MALLOC-STATS", "Show what the arenas and the heap hold.",
		"PURGE", "Give memory that is not needed back to the system.",
		"STATS", "Show where the memory is.",
		"USAGE <key> [SAMPLES <count>]", "Show the memory of a key and its value, in bytes.")
}

// memoryPurge implements MEMORY PURGE. It returns the free memory of the arenas and the Go heap to the system.
func memoryPurge(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Space.PurgeAll(c.W)
	debug.FreeOSMemory()
	c.OK()
}

// memoryStats implements MEMORY STATS. It runs with the gate held exclusively.
func (o *Observer) memoryStats(s *engine.Session, c *command.Ctx) {
	m := o.collectMemory(c.W)
	fields, mark := 0, c.Mark()
	num := func(name string, n int64) {
		c.BulkString(name)
		c.Int(n)
		fields++
	}
	double := func(name string, f float64) {
		c.BulkString(name)
		c.Double(f)
		fields++
	}
	num("peak.allocated", m.peak)
	num("total.allocated", m.used)
	num("startup.allocated", m.startup)
	num("replication.backlog", m.backlog)
	if o.Cfg.Compatibility == config.ValkeyCompatible {
		num("replicas.repl.buffer", m.syncBuffer)
	} else {
		num("replica.fullsync.buffer", m.syncBuffer)
	}
	num("clients.slaves", m.replicas)
	num("clients.normal", m.clients)
	if o.Cfg.Compatibility != config.ValkeyCompatible {
		num("clients.normal.shared", m.shared)
		num("clients.normal.unshared", m.kept)
	}
	num("cluster.links", o.Membership.ClusterMemory())
	num("aof.buffer", m.aofBuffer)
	code := o.Scripts.Lua.Memory()
	num("lua.caches", code.Scripts)
	num("functions.caches", code.Functions)
	num("script.VMs", code.ScriptsVM+code.FunctionsVM)
	tables := 0
	for n, d := range m.dbs {
		if d.keys == 0 {
			continue
		}
		c.BulkString(fmt.Sprintf("db.%d", n))
		fields++
		tables += d.keyTables + d.expiryTables
		c.Map(2)
		c.BulkString("overhead.hashtable.main")
		c.Int(int64(d.keyTables))
		c.BulkString("overhead.hashtable.expires")
		c.Int(int64(d.expiryTables))
	}
	num("overhead.db.hashtable.lut", int64(tables))
	num("overhead.db.hashtable.rehashing", 0) // tables grow by single buckets
	num("overhead.total", m.overhead)
	num("db.dict.rehashing.count", 0)
	num("keys.count", int64(m.keys))
	num("keys.bytes-per-key", m.bytesPerKey)
	num("dataset.bytes", m.dataset)
	double("dataset.percentage", m.datasetPerc)
	double("peak.percentage", m.peakPerc)
	num("allocator.allocated", m.allocated)
	num("allocator.active", m.active)
	num("allocator.resident", m.resident)
	num("allocator.muzzy", 0)
	double("allocator-fragmentation.ratio", ratio(m.active, m.allocated))
	num("allocator-fragmentation.bytes", m.active-m.allocated)
	double("allocator-rss.ratio", ratio(m.resident, m.active))
	num("allocator-rss.bytes", m.resident-m.active)
	double("rss-overhead.ratio", ratio(m.rss, m.resident))
	num("rss-overhead.bytes", m.rss-m.resident)
	double("fragmentation", ratio(m.rss, m.used))
	num("fragmentation.bytes", m.rss-m.used)
	c.SetMap(mark, fields)
}

// memoryMallocStats implements MEMORY MALLOC-STATS. It runs with the gate held exclusively.
func memoryMallocStats(s *engine.Session, c *command.Ctx) {
	space, h := s.Loop.Engine.Space, engine.ReadHeap()
	c.Verbatim("txt", fmt.Appendf(nil, "___ Arenas ___\nshards: %d\nblocks: %d bytes\nslabs: %d bytes\n"+
		"___ Go heap ___\nobjects: %d bytes\nspans: %d bytes\nheld of the system: %d bytes\n",
		space.Shards(), space.UsedMemory(), space.MappedMemory(), h.Objects, h.Spans, h.Held))
}

// finding is a problem that MEMORY DOCTOR can detect.
type finding struct {
	found  func(m *memoryReport, clients int) bool
	advice string
}

const (
	doctorMin   = 5 << 20  // minimum memory use for a diagnosis
	doctorWaste = 10 << 20 // waste below this does not matter
)

var findings = []finding{
	{func(m *memoryReport, _ int) bool { return ratio(m.peak, m.used) > 1.5 },
		"Peak: once this server used more than one and a half times the memory that it uses now. That does no harm; memory " +
			"that is free goes back to the system."},
	{func(m *memoryReport, _ int) bool { return ratio(m.rss, m.used) > 1.4 && m.rss-m.used > doctorWaste },
		"Resident memory: the process holds more than 1.4 times what it uses. If the peak is not the reason, the data " +
			"leaves gaps in the arenas; MEMORY MALLOC-STATS shows how much."},
	{func(m *memoryReport, _ int) bool {
		return ratio(m.active, m.allocated) > 1.1 && m.active-m.allocated > doctorWaste
	}, "Fragmentation: more than a tenth of the slabs and spans in use is empty. Much was deleted, or values change their " +
		"sizes often."},
	{func(m *memoryReport, _ int) bool {
		return ratio(m.resident, m.active) > 1.1 && m.resident-m.active > doctorWaste
	}, "Held memory: more than a tenth of what the server holds of the system is free. MEMORY PURGE gives it back."},
	{func(m *memoryReport, _ int) bool {
		return ratio(m.rss, m.resident) > 1.1 && m.rss-m.resident > doctorWaste
	},
		"Other memory: the process has more than a tenth beside arenas and heap."},
	{func(m *memoryReport, clients int) bool { return m.clients/int64(max(1, clients)) > 200<<10 },
		"Client buffers: more than 200 KiB per client on average. Clients send large commands, or do not read their " +
			"replies; CLIENT LIST shows which."},
}

// memoryDoctor implements MEMORY DOCTOR. It runs with the gate held exclusively.
func (o *Observer) memoryDoctor(s *engine.Session, c *command.Ctx) {
	m := o.collectMemory(c.W)
	c.Verbatim("txt", diagnose(&m, len(o.Clients())))
}

func diagnose(m *memoryReport, clients int) []byte {
	if m.used-m.startup < doctorMin {
		return []byte("Hi Sam, this instance is empty or uses very little memory: there is nothing to examine yet.\n")
	}
	var text []byte
	for _, f := range findings {
		if f.found(m, clients) {
			text = append(text, " * "+f.advice+"\n\n"...)
		}
	}
	if text == nil {
		return []byte("Hi Sam, I can't find any memory issue in your instance.\n")
	}
	return append([]byte("Sam, I detected a few issues in this instance's memory:\n\n"), text...)
}
