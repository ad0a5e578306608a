package master

import (
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/base/words"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

func (m *Master) replicaHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"psync":          m.syncCommand,
		"replconf":       m.replconf,
		"replread|ack":   m.replreadAck,
		"replread|help":  replreadHelp,
		"replread|start": m.replreadStart,
		"sync":           m.syncCommand,
		"wait":           m.wait,
		"waitaof":        m.waitAOF,
	}
}

// maxAddressLen is the maximum length in bytes of the value of REPLCONF ip-address.
const maxAddressLen = 255

// replconf implements REPLCONF option value [option value ...]. A replica uses the command to describe itself before
// PSYNC, and later to acknowledge offsets (ACK offset [FACK offset]).
func (m *Master) replconf(s *engine.Session, c *command.Ctx) {
	if len(c.Args)%2 == 0 {
		c.Error(command.ErrSyntax)
		return
	}
	r := m.asReplica(s)
	for i := 1; i < len(c.Args); i += 2 {
		value, ok := c.Args[i+1], true
		switch {
		case c.Is(i, "ack"):
			if len(c.Args) > i+3 && c.Is(i+2, "fack") {
				r.noteSynced(c.Args[i+3])
			}
			r.acknowledge(value)
			return // ACK has no reply
		case c.Is(i, "getack"):
			return // only replicas act on GETACK
		case c.Is(i, "lineage"):
			r.exchangeLineages(c, value)
			return
		case c.Is(i, "listening-port"):
			port, ok := c.IntArg(i + 1)
			if !ok {
				return
			}
			r.Port = int(port)
		case c.Is(i, "ip-address"):
			ok = r.setAddress(c, string(value))
		case c.Is(i, "capa"):
			r.noteCapability(string(value))
		case c.Is(i, "version"):
			if !r.noteValkeyVersion(string(value)) {
				c.Error("ERR Unrecognized version format: " + string(value))
				return
			}
		case c.Is(i, "set-cluster-node-id"):
			if m.cfg.Failover() != config.ByGossip {
				c.Error("ERR This instance has cluster support disabled")
				return
			}
			r.Node = string(value)
		case c.Is(i, "master-node-id"):
			if m.NodeID == nil || m.NodeID() != string(value) {
				c.Error("WRONGNODE This server is not the cluster node that the replica expects")
				return
			}
		default:
			ok = r.setSnapshotOption(c, i)
		}
		if !ok {
			return
		}
	}
	c.OK()
}

// setAddress implements REPLCONF ip-address. The address becomes one of the comma-separated fields of a line in INFO,
// from which Sentinels and tools read it. On failure setAddress replies with an error.
func (r *Replica) setAddress(c *command.Ctx, address string) (ok bool) {
	switch {
	case len(address) > maxAddressLen:
		c.Error("ERR REPLCONF ip-address provided by replica instance is too long: " +
			strconv.Itoa(len(address)) + " bytes")
		return false
	case strings.ContainsAny(words.OneLine(address), " \t,="):
		c.Error("ERR REPLCONF ip-address provided by replica instance contains invalid characters")
		return false
	}
	r.address = address
	return true
}

// setSnapshotOption handles the options of REPLCONF that concern the snapshot, and rejects all others. i is the index
// of the option's name. On failure it replies with an error.
func (r *Replica) setSnapshotOption(c *command.Ctx, i int) (ok bool) {
	switch {
	case c.Is(i, "rdb-only"):
		r.rdbOnly, ok = flagArg(c, i+1, r.rdbOnly)
	case c.Is(i, "rdb-channel"):
		r.rdbChannel, ok = flagArg(c, i+1, r.rdbChannel)
	case c.Is(i, "rdb-no-compress"):
		r.noCompress, ok = flagArg(c, i+1, r.noCompress)
	case c.Is(i, "rdb-no-checksum"):
		r.noChecksum, ok = flagArg(c, i+1, r.noChecksum)
	case c.Is(i, "main-ch-client-id"):
		r.mainChannelID, ok = r.parsePeerID(c, i+1, "ERR Unrecognized RDB client id: ")
	case c.Is(i, "set-rdb-client-id"):
		r.rdbChannelID, ok = r.parsePeerID(c, i+1, "ERR Unrecognized RDB client id ")
	case c.Is(i, "rdb-filter-only"):
		ok = r.setFilter(c, c.Args[i+1])
	default:
		c.Error("ERR Unrecognized REPLCONF option: " + string(c.Args[i]))
	}
	return ok
}

// flagArg parses argument i as 0 or 1. On failure it replies with an error and returns oldValue.
func flagArg(c *command.Ctx, i int, oldValue bool) (on, ok bool) {
	n, ok := c.IntArg(i)
	switch {
	case !ok:
		return oldValue, false
	case n < 0 || n > 1:
		c.Error(errFlagRange)
		return oldValue, false
	}
	return n == 1, true
}

// setFilter implements REPLCONF rdb-filter-only, which lists the content to include in the snapshot. The only supported
// value is "functions".
func (r *Replica) setFilter(c *command.Ctx, value []byte) bool {
	parts, ok := words.Strings(string(value))
	if !ok {
		c.Error("ERR Missing rdb-filter-only values")
		return false
	}
	r.filter = true
	for _, part := range parts {
		if !strings.EqualFold(part, "functions") {
			c.Error("ERR Unsupported rdb-filter-only option: " + part)
			return false
		}
		r.functions = true
	}
	return true
}

// noteSynced records the offset up to which the replica has fsynced its append-only file.
func (r *Replica) noteSynced(value []byte) {
	if offset, ok := num.ParseInt(value); ok && r.IsReplicating() {
		r.synced.Store(max(r.synced.Load(), offset))
	}
}

// acknowledge records the offset up to which the replica has processed the stream.
func (r *Replica) acknowledge(value []byte) {
	offset, ok := num.ParseInt(value)
	if !ok || !r.IsReplicating() {
		return
	}
	r.Acked.Store(max(r.Acked.Load(), offset, 0))
	if r.link != nil {
		r.link.Acknowledge(offset)
	}
	if r.isBackup {
		r.progress.note(timedOffset{time.Now(), r.master.changes.Committed()}, r.Acked.Load())
	}
	if r.State == Online {
		r.ackedAt.Store(time.Now().Unix())
	}
	if r.master.stallCheckDeadline.Load() != 0 && r.confirmed() {
		r.master.engine.Cron.Wake()
	}
	if r.State == streamingDuringSnapshot {
		r.finishFullSync()
	}
	if r.waitFirstAck && r.State == Online {
		r.waitFirstAck = false
		r.Conn.WhenSent(r.next)
	}
	r.master.WakeWaiters()
}
