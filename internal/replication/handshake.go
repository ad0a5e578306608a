package replication

import (
	"errors"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// Handshake is a replica's side of the conversation with which a link begins. It decides and logs; its owner carries
// lines:
//
//	PING                              +PONG, or an error that asks for a password
//	AUTH [user] password              +OK
//	REPLCONF listening-port port      +OK; an error is no obstacle, here and in the next two
//	REPLCONF ip-address ip            +OK
//	REPLCONF capa eof capa psync2 ... +OK
//	REPLCONF version 9.1.0            +OK from Valkey, an error from Redis, which need not be told
//	REPLCONF set-cluster-node-id id   the same
//	PSYNC id offset [FAILOVER]        +CONTINUE [id]; +FULLRESYNC id offset, and a snapshot follows;
//	                                  +RDBCHANNELSYNC client or +DUALCHANNELSYNC: see SnapshotHandshake
//	SYNC                              a snapshot follows; for masters that do not know PSYNC
//
// AUTH, ip-address and the node's ID are left out where there is nothing to say. What stands between PING and PSYNC is
// sent at once.
type Handshake struct {
	User, Password string // masteruser, masterauth
	Port           int    // where this server listens
	Reads          int    // the newest version of the RDB format of Redis that this server reads and writes
	IP             string // replica-announce-ip
	Node           string // ID of this server in its cluster, by which its master can order it to take over; or ""
	Redis, Valkey  bool   // the snapshot may come apart, as that of a Redis, or of a Valkey

	// Known says that this server has the first Offset bytes of the stream ID.
	Known  bool
	ID     string
	Offset int64

	Failover bool // this server was the master: the other one, its replica, is asked to take that over

	Logf func(level logfile.Level, format string, args ...any)

	step    step
	waiting []step // whose replies are still to come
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
	stepPsync
)

// valkeyVersion is the version of the Valkey whose snapshots this server reads. Without it a master that is a Valkey
// writes what old replicas read, which not all data fit into.
const valkeyVersion = "9.1.0"

// Outcome is what a handshake has come to.
type Outcome struct {
	Done     bool
	Partial  bool   // the stream goes on behind Handshake.Offset; else a snapshot follows
	ID       string // the stream's name from here on; "": as before, or unknown
	Offset   int64  // of the snapshot; -1: the master does not say
	SendSync bool   // the snapshot has to be asked for by SYNC

	// Apart says that the snapshot comes over a connection of its own. Client is the ID of this one on a master that is
	// a Redis.
	Apart  Apart
	Client int64
}

// ErrHandshake ends a handshake that has told the log why.
var ErrHandshake = errors.New("the handshake with the master failed")

// Begin returns the first command.
func (h *Handshake) Begin() [][]string {
	h.step = stepPing
	return [][]string{{"PING"}}
}

// Reply takes a line of the master, without its end, and returns what to send next. An empty line keeps the link alive
// and means nothing. After an error the link is of no use.
func (h *Handshake) Reply(line string) (send [][]string, o Outcome, err error) {
	failed := strings.HasPrefix(line, "-")
	switch h.step {
	case stepPing:
		if !strings.HasPrefix(line, "+") && !wantsPassword(line) {
			h.Logf(logfile.Warning, "Error reply to PING from master: '%s'", line)
			return nil, o, ErrHandshake
		}
		h.Logf(logfile.Notice, "Master replied to PING, replication can continue...")
		return h.introduce(), o, nil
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
	case stepPsync:
		if line == "" {
			return nil, o, nil
		}
		o, err = h.synced(line)
		return nil, o, err
	}
	h.step, h.waiting = h.waiting[0], h.waiting[1:]
	if h.step == stepPsync {
		send = [][]string{h.psync()}
	}
	return send, o, nil
}

// wantsPassword says whether the reply to PING is that of a master which wants a login first.
func wantsPassword(line string) bool {
	return strings.HasPrefix(line, "-NOAUTH") || strings.HasPrefix(line, "-NOPERM") ||
		strings.HasPrefix(line, "-ERR operation not permitted")
}

// introduce is what the master is told of this server.
func (h *Handshake) introduce() (send [][]string) {
	h.waiting = nil
	say := func(s step, words ...string) {
		send, h.waiting = append(send, words), append(h.waiting, s)
	}
	if words := h.login(); words != nil {
		say(stepAuth, words...)
	}
	say(stepPort, "REPLCONF", "listening-port", strconv.Itoa(h.Port))
	if h.IP != "" {
		say(stepIP, "REPLCONF", "ip-address", h.IP)
	}
	capa := []string{"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "rdb-" + strconv.Itoa(h.Reads)}
	if h.Redis {
		capa = append(capa, "capa", CapaRedis)
	}
	if h.Valkey {
		capa = append(capa, "capa", CapaValkey)
	}
	say(stepCapa, capa...)
	say(stepVersion, "REPLCONF", "version", valkeyVersion)
	if h.Node != "" {
		say(stepNode, "REPLCONF", "set-cluster-node-id", h.Node)
	}
	h.step, h.waiting = h.waiting[0], append(h.waiting[1:], stepPsync)
	return send
}

// login is the command that logs in, or nil.
func (h *Handshake) login() []string {
	switch {
	case h.Password == "":
		return nil
	case h.User == "":
		return []string{"AUTH", h.Password}
	}
	return []string{"AUTH", h.User, h.Password}
}

func (h *Handshake) psync() []string {
	if !h.Known {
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

// Asked says that PSYNC was sent.
func (h *Handshake) Asked() bool { return h.step == stepPsync }

// synced takes the reply to PSYNC.
func (h *Handshake) synced(line string) (Outcome, error) {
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
	case strings.HasPrefix(line, "+CONTINUE") && h.Known:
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
				return Outcome{Done: true, Offset: -1, Apart: ApartRedis, Client: client}, nil
			}
		}
		h.Logf(logfile.Warning, "Master replied with wrong +RDBCHANNELSYNC syntax: %s", line)
		return Outcome{}, ErrHandshake
	case line == "+DUALCHANNELSYNC":
		h.Logf(logfile.Notice, "Dual channel replication: PSYNC is not possible, initialize RDB channel.")
		return Outcome{Done: true, Offset: -1, Apart: ApartValkey}, nil
	case strings.HasPrefix(line, "-NOMASTERLINK"), strings.HasPrefix(line, "-LOADING"):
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
