package replica

import (
	"time"

	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/replication"
)

// linkRecord is what INFO tells of the attempts to have a link, and of the time without one.
type linkRecord struct {
	attempts  int64 // since the link was up last
	all       int64 // attempts since this master is followed
	upSince   int64 // Unix s; 0: the link is down
	downSince int64 // Unix s; 0: the link is up, or was not yet lost
	downSecs  int64 // time without a link before downSince
}

// note takes note of a change of the link's state.
func (r *linkRecord) note(from, to replication.LinkState) {
	now := time.Now().Unix()
	switch to {
	case replication.LinkNone:
		r.attempts, r.all, r.upSince = 0, 0, 0
	case replication.LinkConnecting:
		r.attempts++
		r.all++
	case replication.LinkConnected:
		r.upSince = now
		if r.downSince != 0 {
			r.downSecs += now - r.downSince
			r.downSince = 0
		}
	case replication.LinkConnect:
		if from == replication.LinkConnected {
			r.attempts, r.upSince = 0, 0
		}
		if from != replication.LinkNone && r.downSince == 0 {
			r.downSince = now
		}
	}
}

// inform tells of the link, whose session is nil if there is none.
func (r *linkRecord) inform(i *infotext.Writer, now int64, s *masterStream) {
	if r.upSince != 0 {
		i.Num("master_link_up_since_seconds", now-r.upSince)
		if s != nil {
			i.Num("master_client_io_thread", int64(s.Loop.Index))
		}
	}
	down := r.downSecs
	if r.downSince != 0 {
		down += now - r.downSince
	}
	i.Num("total_disconnect_time_sec", down)
}

// InfoReplica are the fields of INFO that only a replica has; the gate is closed.
func (u *Upstream) InfoReplica(i *infotext.Writer) {
	m, cfg, now := u, u.Cfg, time.Now().Unix()
	m.Mu.Lock()
	defer m.Mu.Unlock()
	applied, read, silence := int64(1), int64(1), int64(-1)
	if m.Session != nil || m.Known {
		applied = u.Changes.Stream.State().Offset
		read = applied
	}
	if s := m.Session; s != nil {
		read += int64(s.Unread + len(s.block))
		read += m.AheadMemory()
		silence = max(now-s.LastActive/1000, 0)
	}
	status := "down"
	if m.state == replication.LinkConnected {
		status = "up"
	}
	syncing := m.state == replication.LinkSync
	i.Word("master_host", cfg.Replicaof.Host)
	i.Num("master_port", int64(cfg.Replicaof.Port))
	i.Word("master_link_status", status)
	i.Num("master_last_io_seconds_ago", silence)
	i.Num("master_sync_in_progress", infotext.Flag(syncing))
	i.Num("slave_read_repl_offset", read)
	i.Num("slave_repl_offset", applied)
	m.infoAhead(i)
	if syncing {
		percent := 0.0
		if m.total > 0 {
			percent = 100 * float64(m.read) / float64(m.total)
		}
		i.Num("master_sync_total_bytes", m.total)
		i.Num("master_sync_read_bytes", m.read)
		i.Num("master_sync_left_bytes", m.total-m.read)
		i.Float("master_sync_perc", percent, "")
		i.Num("master_sync_last_io_seconds_ago", now-m.lastIO)
	}
	if m.state != replication.LinkConnected {
		down := int64(-1)
		if m.DownSince != 0 {
			down = now - m.DownSince
		}
		i.Num("master_link_down_since_seconds", down)
	}
	if cfg.Compatibility == config.RedisCompatible {
		m.links.inform(i, now, m.Session)
	}
	i.Num("slave_priority", int64(cfg.ReplicaPriority))
	i.Num("slave_read_only", infotext.Flag(cfg.ReplicaReadOnly))
	i.Num("replica_announced", infotext.Flag(cfg.ReplicaAnnounced))
}

// infoAhead tells of what waits of the stream for the end of a full synchronization.
func (u *Upstream) infoAhead(i *infotext.Writer) {
	if u.Cfg.Compatibility == config.ValkeyCompatible {
		i.Num("replicas_repl_buffer_size", u.AheadMemory())
		i.Num("replicas_repl_buffer_peak", u.aheadPeak.Load())
		return
	}
	i.Num("replica_full_sync_buffer_size", u.AheadMemory())
	i.Num("replica_full_sync_buffer_peak", u.aheadPeak.Load())
	i.Num("master_current_sync_attempts", u.links.attempts)
	i.Num("master_total_sync_attempts", u.links.all)
}

// AheadMemory is how many bytes of the master's stream wait here for the end of a full synchronization.
func (u *Upstream) AheadMemory() int64 {
	if a := u.ahead.Load(); a != nil {
		return a.Len()
	}
	return 0
}
