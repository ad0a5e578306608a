package engine

// checkMemoryFit is called when the server has received its data from elsewhere. A small excess is normal for a
// cache that was full.
func (e *Engine) checkMemoryFit() {
	e.holdsEviction.Store(false)
	if e.Cfg.Maxmemory == 0 {
		return
	}
	excess := e.MemoryOverLimit()
	if excess <= int64(e.Cfg.Maxmemory/20) || e.holdEviction(excess) {
		return
	}
	e.Log.Warningf("WARNING: The data exceeds maxmemory by %.2f Mb. As a master, this server will evict keys or "+
		"refuse writes, depending on maxmemory-policy.", float64(excess)/(1<<20))
}

// holdEviction is called when received data exceeds maxmemory by excess bytes, and reports whether the server keeps the
// keys until an operator decides. It does so if maxmemory-load-eviction is off, or if it had to adopt value-compression
// and thus was not configured for this data. The limit of a Raft group changes only by a command.
func (e *Engine) holdEviction(excess int64) bool {
	mayEvict := e.Cfg.MaxmemoryLoadEviction && !e.compression.adopted
	if mayEvict || e.IsReplica() || e.Hooks.Group != nil {
		return false
	}
	e.holdsEviction.Store(true)
	e.Log.Warningf("WARNING: The data exceeds maxmemory by %.2f Mb. This server evicts no keys and refuses writes "+
		"until the data fits. Raise the limit with CONFIG SET maxmemory, or allow eviction with CONFIG SET "+
		"maxmemory-policy.", float64(excess)/(1<<20))
	return true
}

// reviewEvictionHold ends the hold if it is no longer needed, and reports whether it lasts. The caller must be inside
// the gate.
func (e *Engine) reviewEvictionHold() (lasts bool) {
	holds := &e.holdsEviction
	if holds.Load() && (e.IsReplica() || e.MemoryOverLimit() <= 0) {
		holds.Store(false)
	}
	return holds.Load()
}
