package master

import (
	"fmt"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
)

// ReplicaStateNames are what INFO shows; "": nothing.
var ReplicaStateNames = [...]string{
	awaitsSnapshot: "wait_bgsave", snapshotRunning: "wait_bgsave", receivesFile: "send_bulk", Online: "online", hasAll: "",
	awaitsSecond: "wait_bgsave", besideSnapshot: "send_bulk_and_stream",
}

// LagSec is how long ago the replica has told how far it is, in seconds.
func (r *Replica) LagSec(now time.Time) int64 {
	if r.State != Online {
		return 0
	}
	return now.Unix() - r.ackedAt.Load()
}

// InfoReplicas are the fields about replicas of this server.
func (a *Replicas) InfoReplicas(i *infotext.Writer) {
	cfg, valkey := a.Cfg, a.Cfg.Compatibility == config.ValkeyCompatible
	var list []*Replica
	a.Each(func(r *Replica) {
		if valkey || r.other == nil || !r.channel { // of two connections Redis shows the first
			list = append(list, r)
		}
	})
	i.Num("connected_slaves", int64(len(list)))
	if cfg.MinReplicasToWrite > 0 && cfg.MinReplicasMaxLag > 0 {
		i.Num("min_slaves_good_slaves", int64(a.good.Load()))
	}
	n, now := 0, time.Now()
	for _, r := range list {
		state, last := ReplicaStateNames[r.State], fmt.Sprintf("io-thread=%d", r.Loop.Index)
		if state == "" {
			continue
		}
		if valkey {
			state, last = r.describe(state)
		}
		i.Word(fmt.Sprintf("slave%d", n), fmt.Sprintf("ip=%s,port=%d,state=%s,offset=%d,lag=%d,%s",
			r.Host(), r.Port, state, max(r.Acked.Load(), 0), r.LagSec(now), last))
		n++
	}
	if valkey {
		a.mu.Lock()
		i.Num("replicas_waiting_psync", int64(len(a.halves)))
		a.mu.Unlock()
	}
}

// describe is what Valkey's INFO shows of a replica: its state, whose name in Redis is given, and its type.
func (r *Replica) describe(state string) (string, string) {
	switch {
	case r.channel:
		return state, "type=rdb-channel"
	case r.State == besideSnapshot:
		return "bg_transfer", "type=main-channel"
	}
	return state, "type=replica"
}

// InfoStream are the fields about the stream that replicas follow.
func (a *Replicas) InfoStream(i *infotext.Writer) {
	st := a.Changes.Stream.State()
	i.Word("master_failover_state", a.Failover.State.String())
	i.Word("master_replid", st.ID)
	i.Word("master_replid2", st.Former)
	i.Num("master_repl_offset", st.Offset)
	second := st.FormerEnd
	if second >= 0 {
		second++
	}
	i.Num("second_repl_offset", second)
	i.Num("repl_backlog_active", infotext.Flag(st.Active))
	i.Num("repl_backlog_size", a.Cfg.ReplBacklogSize)
	first, length := int64(0), int64(0)
	if st.Active {
		first, length = st.First+1, st.Offset-st.First
	}
	i.Num("repl_backlog_first_byte_offset", first)
	i.Num("repl_backlog_histlen", length)
}
