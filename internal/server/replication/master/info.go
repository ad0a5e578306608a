package master

import (
	"fmt"
	"strconv"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
)

// ReplicaStateNames maps replica states to their names in INFO. INFO omits replicas whose state maps to "".
var ReplicaStateNames = [...]string{
	waitSnapshot:            "wait_bgsave",
	snapshotRunning:         "wait_bgsave",
	sendingFile:             "send_bulk",
	Online:                  "online",
	snapshotDelivered:       "",
	waitRDBChannel:          "wait_bgsave",
	streamingDuringSnapshot: "send_bulk_and_stream",
}

// LagSec returns the number of seconds since the replica's last acknowledgment, or 0 if it is not online.
func (r *Replica) LagSec(now time.Time) int64 {
	if r.State != Online {
		return 0
	}
	return now.Unix() - r.ackedAt.Load()
}

// InfoReplicas writes the INFO fields that describe this server's replicas and backups.
func (m *Master) InfoReplicas(i *infotext.Writer) {
	cfg, valkey := m.cfg, m.cfg.Compatibility == config.ValkeyCompatible
	connected, now := 0, time.Now()
	var lines []string
	m.Each(func(r *Replica) {
		i.Visit(r.Loop.Worker, func() {
			// Redis shows only the main channel of a dual-channel replica.
			if !r.IsReplicating() || (!valkey && r.rdbChannel && (r.peer != nil || r.mainChannelID != 0)) {
				return
			}
			connected++
			if ReplicaStateNames[r.State] != "" {
				lines = append(lines, r.infoLine(now, valkey))
			}
		})
	})
	i.Num("connected_slaves", int64(connected))
	if cfg.MinReplicasToWrite > 0 && cfg.MinReplicasMaxLag > 0 {
		i.Num("min_slaves_good_slaves", int64(m.numGoodReplicas.Load()))
	}
	for n, line := range lines {
		i.Word("slave"+strconv.Itoa(n), line)
	}
	if valkey {
		i.Num("replicas_waiting_psync", int64(m.countUnpaired()))
	}
	m.infoBackups(i, now)
}

// infoLine returns the value of the replica's INFO field, in the format of Valkey or of Redis.
func (r *Replica) infoLine(now time.Time, valkey bool) string {
	state, last := ReplicaStateNames[r.State], "io-thread="+strconv.Itoa(r.Loop.Index)
	if valkey {
		state, last = r.valkeyStateAndType(state)
	}
	return fmt.Sprintf("ip=%s,port=%d,state=%s,offset=%d,lag=%d,%s",
		r.Host(), r.Port, state, max(r.Acked.Load(), 0), r.LagSec(now), last)
}

// valkeyStateAndType returns the values that Valkey's INFO shows in a replica's "state" and "type" fields. redisState
// is the name that Redis uses for the replica's state.
func (r *Replica) valkeyStateAndType(redisState string) (string, string) {
	switch {
	case r.rdbChannel:
		return redisState, "type=rdb-channel"
	case r.State == streamingDuringSnapshot:
		return "bg_transfer", "type=main-channel"
	}
	return redisState, "type=replica"
}

// InfoStream writes the INFO fields that describe the replication stream and its backlog.
func (m *Master) InfoStream(i *infotext.Writer) {
	st := m.changes.Stream.State()
	i.Word("master_failover_state", m.Failover.State.String())
	i.Word("master_replid", st.ID)
	i.Word("master_replid2", st.PrevID)
	i.Num("master_repl_offset", st.Offset)
	second := st.PrevEnd
	if second >= 0 {
		second++
	}
	i.Num("second_repl_offset", second)
	i.Num("repl_backlog_active", infotext.Flag(st.Active))
	i.Num("repl_backlog_size", m.changes.Stream.Size())
	first, length := int64(0), int64(0)
	if st.Active {
		first, length = st.First+1, st.Offset-st.First
	}
	i.Num("repl_backlog_first_byte_offset", first)
	i.Num("repl_backlog_histlen", length)
	state := "off"
	if m.cfg.ReplRollbackProtection != config.RollbackProtectionNo {
		state = m.guard.State().String()
	}
	i.Word("repl_write_hold", m.Hold.Reason().String())
	i.Word("repl_rollback_state", state)
	if lineage := m.changes.Lineage(); lineage.Known() {
		i.Word("repl_lineage", lineage.String())
	}
	m.persist.InfoKeptFiles(i)
}
