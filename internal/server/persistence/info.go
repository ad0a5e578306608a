package persistence

import (
	"strconv"
	"time"

	"vermilion/internal/observe/infotext"
	"vermilion/internal/persist/aof"
)

// LogState describes the log to which a server appends its writes.
type LogState struct {
	aof.Stats
	Enabled bool
	Failed  bool // the last write to the disk has failed
}

// AOFState returns the state of the AOF.
func (p *Persistence) AOFState() LogState {
	state := LogState{Enabled: p.AOF.Enabled(), Failed: p.AOF.diskError() != nil}
	if state.Enabled && p.AOF.Log != nil {
		state.Stats = p.AOF.Log.Stats()
	}
	return state
}

// InfoPersistence writes the Persistence section of INFO. changes is the number of changes to the dataset since
// startup. log is reported as the AOF, because programs know no other fields by which to judge durability.
func (p *Persistence) InfoPersistence(i *infotext.Writer, changes int64, log LogState) {
	state := p.Load.Load()
	i.Num("loading", infotext.Flag(state != nil && !state.Async))
	processed := int64(0)
	total := int64(0)
	copied := int64(0)
	if p.saving != nil {
		processed = p.saving.Written()
		total = p.saving.Total()
		copied = p.saving.Copied.Load()
	}
	i.Num("async_loading", infotext.Flag(state != nil && state.Async))
	i.Num("current_cow_peak", copied)
	i.Num("current_cow_size", copied)
	i.Num("current_cow_size_age", 0) // always 0, because current_cow_size is updated continuously
	percent := 0.0
	if total != 0 {
		percent = 100 * float64(processed) / float64(total)
	}
	i.Float("current_fork_perc", percent, "")
	i.Num("current_save_keys_processed", processed)
	i.Num("current_save_keys_total", total)
	i.Num("rdb_changes_since_last_save", changes-p.savedDirty)
	i.Num("rdb_bgsave_in_progress", infotext.Flag(p.saving != nil))
	i.Num("rdb_last_save_time", p.lastSave.Load())
	i.Word("rdb_last_bgsave_status", infotext.OkOrErr(!p.saveFailed))
	i.Num("rdb_last_bgsave_time_sec", p.lastSaveSecs)
	i.Num("rdb_current_bgsave_time_sec", p.saving.seconds())
	i.Num("rdb_saves", p.saves)
	i.Num("rdb_saves_consecutive_failures", p.failures)
	i.Num("rdb_last_cow_size", p.lastCopied)
	i.Num("rdb_last_load_keys_expired", p.loaded.Expired)
	i.Num("rdb_last_load_keys_loaded", p.loaded.Keys)
	p.infoJournal(i)
	p.infoAOF(i, log)
	if p.backup.phase != backupIdle { // Redis 8.8 does not have this field, so it is shown only while there is a backup
		i.Num("backup_in_progress", infotext.Flag(p.backup.active()))
	}
	i.Nums(0, "aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size")
	if log.Enabled {
		infoAOFFiles(i, log.Stats)
	}
	if state != nil {
		infoLoading(i, state)
	}
}

// infoAOF writes the AOF fields that are always present.
func (p *Persistence) infoAOF(i *infotext.Writer, log LogState) {
	a := &p.AOF
	seconds := int64(-1)
	if a.Rewriting != nil {
		seconds = a.Rewriting.seconds()
	}
	i.Num("aof_enabled", infotext.Flag(log.Enabled))
	i.Num("aof_rewrite_in_progress", infotext.Flag(a.Rewriting != nil))
	i.Num("aof_rewrite_scheduled", infotext.Flag(p.Queued(forRewrite)))
	i.Num("aof_last_rewrite_time_sec", a.lastSecs)
	i.Num("aof_current_rewrite_time_sec", seconds)
	i.Word("aof_last_bgrewrite_status", infotext.OkOrErr(!a.Failed))
	i.Num("aof_rewrites", a.rewrites)
	i.Num("aof_rewrites_consecutive_failures", a.failures)
	i.Word("aof_last_write_status", infotext.OkOrErr(!log.Failed))
}

// infoAOFFiles writes the AOF fields that are present only while aof_enabled is 1.
func infoAOFFiles(i *infotext.Writer, s aof.Stats) {
	i.Num("aof_current_size", s.CurrentSize)
	i.Num("aof_base_size", s.RewriteBase)
	i.Num("aof_pending_rewrite", 0)
	i.Num("aof_buffer_length", int64(s.BufferLength))
	i.Num("aof_pending_bio_fsync", int64(s.PendingSyncs))
	i.Num("aof_delayed_fsync", s.DelayedSyncs)
}

// seconds returns how long the snapshot has been running, or -1 if b is nil.
func (b *BackgroundSave) seconds() int64 {
	if b == nil {
		return -1
	}
	return int64(time.Since(b.Began) / time.Second)
}

// infoLoading writes the fields that are present only during loading.
func infoLoading(i *infotext.Writer, state *Loading) {
	elapsed := int64(time.Since(state.Began) / time.Second)
	loaded := state.Loaded.Load()
	total := state.Total.Load()
	percent, remaining := 0.0, int64(0)
	switch estimate := state.savedUsedMemory.Load(); {
	case total > 0:
		percent, remaining = 100*float64(loaded)/float64(total), total-loaded
	case estimate > 0: // as in Redis, the master's memory use stands in for the size of a streamed snapshot
		percent, remaining = min(100*float64(loaded)/float64(estimate), 99.99), max(estimate-loaded, 0)
	}
	eta := int64(1)
	if loaded > 0 {
		eta = elapsed * remaining / loaded
	}
	i.Num("loading_start_time", state.Began.Unix())
	i.Num("loading_total_bytes", total)
	i.Num("loading_rdb_used_mem", state.savedUsedMemory.Load())
	i.Num("loading_loaded_bytes", loaded)
	i.Word("loading_loaded_perc", strconv.FormatFloat(percent, 'f', 2, 64))
	i.Num("loading_eta_seconds", eta)
}
