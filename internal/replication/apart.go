package replication

import (
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// Apart says whether a snapshot comes over a connection of its own. Then the first connection brings what has changed
// since, and the replica keeps that until it has loaded the snapshot. Redis and Valkey go different ways:
//
//	            first connection                                second connection
//	Redis       PSYNC id offset                                 REPLCONF ... main-ch-client-id client
//	            +RDBCHANNELSYNC client                          PSYNC ? -1
//	            the stream                                      +FULLRESYNC id offset, the snapshot
//	Valkey      PSYNC id offset                                 REPLCONF ... rdb-channel 1
//	            +DUALCHANNELSYNC                                SYNC
//	            REPLCONF set-rdb-client-id client, PSYNC ...    $ENDOFF:offset id db client, the snapshot
//	            +CONTINUE, the stream
type Apart uint8

// The ways.
const (
	NotApart Apart = iota
	ApartRedis
	ApartValkey
)

// What a replica tells by REPLCONF capa that can go these ways.
const (
	CapaRedis  = "rdb-channel-repl"
	CapaValkey = "dual-channel"
)

// SnapshotHandshake is a replica's side of the conversation on the second connection; see Handshake.
type SnapshotHandshake struct {
	*Handshake       // of the first connection
	Apart      Apart // not NotApart
	Client     int64 // ID of the first connection on a master that is a Redis
}

// Begin returns the first command.
func (h *SnapshotHandshake) Begin() [][]string {
	if send := h.login(); send != nil {
		h.step = stepAuth
		return [][]string{send}
	}
	return h.introduce()
}

func (h *SnapshotHandshake) introduce() [][]string {
	h.step = stepCapa
	words := []string{"REPLCONF", "capa", "eof", "capa", "rdb-" + strconv.Itoa(h.Reads)}
	words = append(words, "rdb-only", "1", "rdb-channel", "1")
	if h.Apart == ApartRedis {
		words = append(words, "main-ch-client-id", strconv.FormatInt(h.Client, 10))
	}
	words = append(words, "listening-port", strconv.Itoa(h.Port))
	if h.Apart == ApartValkey {
		words = append(words, "version", valkeyVersion)
	}
	if h.IP != "" {
		words = append(words, "ip-address", h.IP)
	}
	return [][]string{words}
}

// Reply takes a line of the master, without its end, and returns what to send next. The outcome is where the stream
// begins that follows the snapshot. Its Client is the ID of this connection on a master that is a Valkey.
func (h *SnapshotHandshake) Reply(line string) (send [][]string, o Outcome, err error) {
	failed := strings.HasPrefix(line, "-")
	switch {
	case h.step == stepAuth && failed:
		h.Logf(logfile.Warning, "Unable to AUTH to master: %s", line)
		return nil, o, ErrHandshake
	case h.step == stepAuth:
		return h.introduce(), o, nil
	case h.step == stepCapa && failed:
		h.Logf(logfile.Warning, "Master replied error to replconf: %s", line)
		return nil, o, ErrHandshake
	case h.step == stepCapa:
		h.step = stepPsync
		if h.Apart == ApartValkey {
			return [][]string{{"SYNC"}}, o, nil
		}
		return [][]string{{"PSYNC", "?", "-1"}}, o, nil
	case line == "": // the master is there, and not ready
		return nil, o, nil
	}
	o = h.origin(line)
	if !o.Done {
		h.Logf(logfile.Warning, "Received unexpected psync reply: %s", line)
		return nil, o, ErrHandshake
	}
	return nil, o, nil
}

// origin takes the line with which the master announces the snapshot.
func (h *SnapshotHandshake) origin(line string) (o Outcome) {
	words := strings.Fields(line)
	var offset, client string
	switch {
	case h.Apart == ApartRedis && len(words) == 3 && words[0] == "+FULLRESYNC":
		o.ID, offset, client = words[1], words[2], "0"
	case h.Apart == ApartValkey && len(words) == 4 && strings.HasPrefix(words[0], "$ENDOFF:"):
		o.ID, offset, client = words[1], words[0][len("$ENDOFF:"):], words[3]
	}
	n, wrong := strconv.ParseInt(offset, 10, 64)
	id, wrongClient := strconv.ParseInt(client, 10, 64)
	if wrong != nil || wrongClient != nil || n < 0 || len(o.ID) != IDLen {
		return Outcome{}
	}
	o.Done, o.Offset, o.Client = true, n, id
	return o
}

// StreamRequest is what the first connection says to a master that is a Valkey, when the second one has got the outcome
// o. The replies are a line that is no error and +CONTINUE.
func (o *Outcome) StreamRequest() [][]string {
	return [][]string{
		{"REPLCONF", "set-rdb-client-id", strconv.FormatInt(o.Client, 10)},
		{"PSYNC", o.ID, strconv.FormatInt(o.Offset+1, 10)},
	}
}
