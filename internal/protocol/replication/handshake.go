package replication

import (
	"errors"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// Handshake is a state machine for the replica's side of the replication handshake. It chooses the commands and writes
// log messages; the caller performs the network I/O. The commands and their expected replies are:
//
//	PING                              +PONG, or an authentication error
//	AUTH [user] password              +OK
//	REPLCONF listening-port port      +OK
//	REPLCONF ip-address ip            +OK
//	REPLCONF capa eof capa psync2 ... +OK
//	REPLCONF version 9.1.0            +OK from Valkey, an error from Redis
//	REPLCONF set-cluster-node-id id   +OK from Valkey, an error from Redis
//	REPLCONF master-node-id id        +OK or WRONGNODE from Vermilion, another error from Redis and Valkey
//	REPLCONF lineage report            +lineage from Vermilion, an error from Redis and Valkey
//	PSYNC id offset [FAILOVER]        +CONTINUE [id], or
//	                                  +FULLRESYNC id offset, followed by a snapshot, or
//	                                  +RDBCHANNELSYNC client or +DUALCHANNELSYNC (see SnapshotHandshake)
//	SYNC                              a snapshot; sent only if the master does not support PSYNC
//
// An error reply to a REPLCONF command does not fail the handshake, except for WRONGNODE. AUTH, ip-address, the node
// IDs and the lineage are omitted if their values are empty. The commands between PING and PSYNC are pipelined.
type Handshake struct {
	User, Password string // masteruser, masterauth
	Port           int    // this server's listening port
	RDBVersion     int    // the newest Redis RDB version that this server supports
	IP             string // replica-announce-ip
	// this server's cluster node ID, or ""; the master needs the ID to ask this replica to take over
	Node string
	// the cluster node ID of the master, or ""; another server may have inherited the master's address
	MasterNode string
	// Whether to offer each variant of dual-channel replication to the master.
	OfferRedisDualChannel, OfferValkeyDualChannel bool

	// CanResume is true if this server can attempt a partial resynchronization. ID and Offset are then its replication
	// ID and offset.
	CanResume bool
	ID        string
	Offset    int64

	// this server was the master, and is asking the server that it connects to, its former replica, to take over
	// (FAILOVER)
	Failover bool

	Own        Lineage    // of this server's data
	DataReport DataReport // what the master is told about that

	// These fields are set by the master's replies, also if the handshake fails.
	Master  Lineage // the master's lineage, if it has sent one
	Refusal string  // the error reply to PSYNC, or ""

	Logf func(level logfile.Level, format string, args ...any)

	step    step
	waiting []step // steps whose replies are outstanding
}

// step is a command of the handshake.
type step uint8

const (
	stepPing step = iota
	stepAuth
	stepPort
	stepIP
	stepCapa
	stepVersion
	stepNode
	stepMasterNode
	stepLineage
	stepPsync
)

// valkeyVersion is the Valkey version that this server announces to a master, because it can read that version's
// snapshots. Without the announcement, a Valkey master would send an old RDB format that cannot represent all data.
const valkeyVersion = "9.1.0"

// Outcome is the result of a handshake.
type Outcome struct {
	Done     bool
	Partial  bool   // the stream resumes at Handshake.Offset; if false, a snapshot follows
	ID       string // the new replication ID; "" if unchanged or unknown
	Offset   int64  // replication offset of the snapshot; -1 if the master did not report it
	SendSync bool   // the snapshot must be requested with SYNC

	// DualChannel is the dual-channel variant to use, or SingleChannel if the snapshot comes over this connection. For
	// DualChannelRedis, Client is the client ID that the master has assigned to this connection.
	DualChannel DualChannel
	Client      int64
}

// ErrHandshake is returned for a failed handshake. The cause has already been logged.
var ErrHandshake = errors.New("the handshake with the master failed")

// Begin returns the first command.
func (h *Handshake) Begin() [][]string {
	h.step = stepPing
	return [][]string{{"PING"}}
}

// Reply processes a line from the master, without its line terminator, and returns the commands to send next. An empty
// line before the reply to PSYNC is a keepalive. After an error, the caller must close the connection.
func (h *Handshake) Reply(line string) (send [][]string, o Outcome, err error) {
	failed := strings.HasPrefix(line, "-")
	switch h.step {
	case stepPing:
		// A master that yields tells each replica, in the reply to PSYNC, whether it may take over.
		if !strings.HasPrefix(line, "+") && !isAuthError(line) && line != "-"+PingRefusal && line != "-"+YieldRefusal {
			h.Logf(logfile.Warning, "Error reply to PING from master: '%s'", line)
			return nil, o, ErrHandshake
		}
		h.Logf(logfile.Notice, "Master replied to PING, replication can continue...")
		return h.setupCommands(), o, nil
	case stepAuth:
		if failed {
			h.Logf(logfile.Warning, "Unable to AUTH to MASTER: %s", line)
			return nil, o, ErrHandshake
		}
	case stepPort, stepIP, stepCapa:
		if failed {
			option := map[step]string{stepPort: "listening-port", stepIP: "ip-address", stepCapa: "capa"}[h.step]
			h.Logf(logfile.Notice, "(Non critical) Master does not understand REPLCONF %s: %s", option, line)
		}
	case stepMasterNode:
		if strings.HasPrefix(line, "-WRONGNODE") {
			h.Logf(logfile.Warning, "Not replicating the server at the master's address: %s", line)
			return nil, o, ErrHandshake
		}
	case stepLineage:
		h.Master = ParseLineage(strings.TrimPrefix(line, "+"))
	case stepPsync:
		if line == "" {
			return nil, o, nil
		}
		o, err = h.ReplyToPSYNC(line)
		return nil, o, err
	}
	h.step, h.waiting = h.waiting[0], h.waiting[1:]
	if h.step == stepPsync {
		send = [][]string{h.psync()}
	}
	return send, o, nil
}

// isAuthError reports whether a reply to PING indicates that the master requires authentication.
func isAuthError(line string) bool {
	return strings.HasPrefix(line, "-NOAUTH") || strings.HasPrefix(line, "-NOPERM") ||
		strings.HasPrefix(line, "-ERR operation not permitted")
}

// setupCommands returns the AUTH and REPLCONF commands that describe this server to the master.
func (h *Handshake) setupCommands() (send [][]string) {
	h.waiting = nil
	add := func(s step, words ...string) {
		send, h.waiting = append(send, words), append(h.waiting, s)
	}
	if words := h.AuthCommand(); words != nil {
		add(stepAuth, words...)
	}
	add(stepPort, "REPLCONF", "listening-port", strconv.Itoa(h.Port))
	if h.IP != "" {
		add(stepIP, "REPLCONF", "ip-address", h.IP)
	}
	capa := []string{"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "rdb-" + strconv.Itoa(h.RDBVersion)}
	if h.OfferRedisDualChannel {
		capa = append(capa, "capa", CapaRedis)
	}
	if h.OfferValkeyDualChannel {
		capa = append(capa, "capa", CapaValkey)
	}
	add(stepCapa, capa...)
	add(stepVersion, "REPLCONF", "version", valkeyVersion)
	if h.Node != "" {
		add(stepNode, "REPLCONF", "set-cluster-node-id", h.Node)
	}
	if h.MasterNode != "" {
		add(stepMasterNode, "REPLCONF", "master-node-id", h.MasterNode)
	}
	if h.Own.Known() {
		add(stepLineage, "REPLCONF", "lineage", h.DataReport.String())
	}
	h.step, h.waiting = h.waiting[0], append(h.waiting[1:], stepPsync)
	return send
}

// AuthCommand returns the AUTH command, or nil if no password is set.
func (h *Handshake) AuthCommand() []string {
	switch {
	case h.Password == "":
		return nil
	case h.User == "":
		return []string{"AUTH", h.Password}
	}
	return []string{"AUTH", h.User, h.Password}
}

func (h *Handshake) psync() []string {
	if !h.CanResume {
		h.Logf(logfile.Notice, "Partial resynchronization not possible (no cached master)")
		return []string{"PSYNC", "?", "-1"}
	}
	next := strconv.FormatInt(h.Offset+1, 10)
	h.Logf(logfile.Notice, "Trying a partial resynchronization (request %s:%s).", h.ID, next)
	if h.Failover {
		return []string{"PSYNC", h.ID, next, "FAILOVER"}
	}
	return []string{"PSYNC", h.ID, next}
}

// SentPSYNC reports whether the handshake has reached the PSYNC command.
func (h *Handshake) SentPSYNC() bool { return h.step == stepPsync }

// ReplyToPSYNC processes the reply to PSYNC, or to REPLREAD START, which has the same replies.
func (h *Handshake) ReplyToPSYNC(line string) (Outcome, error) {
	words := strings.Fields(line)
	switch {
	case strings.HasPrefix(line, "+FULLRESYNC"):
		o := Outcome{Done: true, Offset: -1}
		if len(words) >= 3 && len(words[1]) == IDLen {
			if offset, err := strconv.ParseInt(words[2], 10, 64); err == nil && offset >= 0 {
				o.ID, o.Offset = words[1], offset
				h.Logf(logfile.Notice, "Full resync from master: %s:%d", o.ID, o.Offset)
				return o, nil
			}
		}
		h.Logf(logfile.Warning, "Master replied with wrong +FULLRESYNC syntax.")
		return o, nil
	case strings.HasPrefix(line, "+CONTINUE") && h.CanResume:
		h.Logf(logfile.Notice, "Successful partial resynchronization with master.")
		o := Outcome{Done: true, Partial: true, Offset: h.Offset}
		if len(words) == 2 && len(words[1]) == IDLen && words[1] != h.ID {
			o.ID = words[1]
			h.Logf(logfile.Notice, "Master replication ID changed to %s", o.ID)
		}
		return o, nil
	case strings.HasPrefix(line, "+RDBCHANNELSYNC"):
		if len(words) == 2 {
			if client, err := strconv.ParseInt(words[1], 10, 64); err == nil {
				h.Logf(logfile.Notice, "PSYNC is not possible, initialize RDB channel.")
				return Outcome{Done: true, Offset: -1, DualChannel: DualChannelRedis, Client: client}, nil
			}
		}
		h.Logf(logfile.Warning, "Master replied with wrong +RDBCHANNELSYNC syntax: %s", line)
		return Outcome{}, ErrHandshake
	case line == "+DUALCHANNELSYNC":
		h.Logf(logfile.Notice, "Dual channel replication: PSYNC is not possible, initialize RDB channel.")
		return Outcome{Done: true, Offset: -1, DualChannel: DualChannelValkey}, nil
	case strings.HasPrefix(line, "-NOMASTERLINK"), strings.HasPrefix(line, "-LOADING"):
		h.Refusal = line[1:]
		h.Logf(logfile.Notice, "Master is currently unable to PSYNC but should be in the future: %s", line)
		return Outcome{}, ErrHandshake
	case strings.HasPrefix(line, "-ERR"):
		h.Logf(logfile.Notice, "Master does not support PSYNC or is in error state (reply: %s)", line)
	default:
		h.Logf(logfile.Warning, "Unexpected reply to PSYNC from master: %s", line)
	}
	h.Logf(logfile.Notice, "Retrying with SYNC...")
	return Outcome{Done: true, Offset: -1, SendSync: true}, nil
}
