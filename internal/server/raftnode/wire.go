package raftnode

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"vermilion/internal/config"
	"vermilion/internal/raftgroup"
	"vermilion/internal/replication"
	"vermilion/internal/server/leaderproxy"
)

// The bus protocol
//
// A connection begins with busMagic. A node with tls-replication sends certificateMagic instead, and the other one
// answers with one byte whether it has that setting too. Then come a TLS handshake, with certificates if both have it,
// and the login of package nodeauth. The rest consists of frames: a length of four bytes and a payload. The dialing
// node sends a handshake, and the other one a verdict. If the handshake names no snapshot, messages follow, in that
// direction only, and the receiver returns a byte now and then as a sign of life. Otherwise one message and the bytes
// of the snapshot follow, and the receiver ends with a second verdict. A message is
//
//	kind (1 byte) | sender ID (8) | length of the history (1) | history | Raft message in protobuf, or Hello in JSON
//
// If the handshake names a client, the bytes of that client's connection follow the verdict instead, in both directions
// and without frames; see package leaderproxy. If it asks about a verification, one frame with the answer follows.

// These strings of equal length identify the protocol and its version.
const (
	busMagic         = "VRMLRAFT2\r\n"
	certificateMagic = "VRMLCERT2\r\n"
)

// The answers to certificateMagic.
const (
	withCertificates    = '+'
	withoutCertificates = '-'
)

const (
	maxHandshakeFrame = 8 << 10
	maxEntrySize      = 1 << 20
	maxMessageFrame   = 4 * maxEntrySize
)

// handshake is the first frame of a connection, in JSON.
type handshake struct {
	Group     string                  `json:"group"`
	Databases int                     `json:"databases"`
	Snapshot  *raftgroup.SnapshotFile `json:"snapshot,omitempty"`
	Client    *leaderproxy.Origin     `json:"client,omitempty"`
	Verify    *question               `json:"verify,omitempty"`

	// Edits is set if one frame with the edits of the node's files follows the verdict. A second verdict answers it.
	Edits bool `json:"edits,omitempty"`

	legacyCredentials
	node uint64 // the ID of the node for which the connection is meant, or 0 for any
}

// verdict is the answer to a handshake or a snapshot, in JSON.
type verdict struct {
	Error string `json:"error,omitempty"`
}

// refusal is the error of a verdict.
type refusal string

func (r refusal) Error() string { return "refused: " + string(r) }

const (
	kindRaft = iota + 1
	kindHello
)

// wire is a bus connection. Each of its reads and writes must make progress within the timeout.
type wire struct {
	net.Conn
	link    *link
	close   func() error   // closes an outgoing connection
	batcher *recordBatcher // beneath Conn; may be nil
	timeout time.Duration
	in      *bufio.Reader
	frame   []byte // reused for each frame that is read

	readRenewed, writeRenewed time.Time // when the deadlines were last moved
}

func newWire(conn net.Conn, timeout time.Duration) *wire {
	w := &wire{Conn: conn, timeout: timeout}
	w.in = bufio.NewReaderSize(w, 32<<10)
	return w
}

// Read implements net.Conn. Moving a deadline changes a timer of the runtime, so it is not done for each call.
func (w *wire) Read(p []byte) (int, error) {
	if t := time.Now(); t.Sub(w.readRenewed) > w.timeout/8 {
		w.readRenewed = t
		_ = w.SetReadDeadline(t.Add(w.timeout)) // the read reports a closed connection
	}
	return w.Conn.Read(p)
}

// Write implements net.Conn.
func (w *wire) Write(p []byte) (int, error) {
	if t := time.Now(); t.Sub(w.writeRenewed) > w.timeout/8 {
		w.writeRenewed = t
		_ = w.SetWriteDeadline(t.Add(w.timeout))
	}
	if w.batcher != nil && len(p) > maxRecordSize {
		return w.batcher.writeThrough(w.Conn, p)
	}
	return w.Conn.Write(p)
}

// readFrame returns the payload of the next frame, which is valid until the next call.
func (w *wire) readFrame(limit int) ([]byte, error) {
	header, err := w.in.Peek(4)
	if err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(header)
	if size > uint32(limit) {
		return nil, fmt.Errorf("a frame of %d bytes is too long", size)
	}
	w.frame = slices.Grow(w.frame[:0], 4+int(size))[:4+size]
	_, err = io.ReadFull(w.in, w.frame)
	return w.frame[4:], err
}

func (w *wire) readJSON(v any) error {
	payload, err := w.readFrame(maxHandshakeFrame)
	if err != nil {
		return err
	}
	return json.Unmarshal(payload, v)
}

// writeJSON writes a frame.
func (w *wire) writeJSON(v any) error {
	payload, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...))
	return err
}

func (w *wire) readVerdict() error {
	var v verdict
	if err := w.readJSON(&v); err != nil {
		return err
	}
	if v.Error != "" {
		return refusal(printable(v.Error))
	}
	return nil
}

func (w *wire) writeVerdict(cause error) error {
	var v verdict
	if cause != nil {
		v.Error = cause.Error()
	}
	return w.writeJSON(v)
}

// printable makes text from another node safe for the log and for a reply.
func printable(text string) string {
	const limit = 300
	b := []byte(text[:min(len(text), limit)])
	for i, c := range b {
		if c < ' ' || c > '~' {
			b[i] = '?'
		}
	}
	return string(b)
}

// appendMessage appends the frame of a message to dst.
func appendMessage(dst []byte, m raftgroup.Message) ([]byte, error) {
	start := len(dst)
	kind := byte(kindRaft)
	if m.Hello != nil {
		kind = kindHello
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, 0, 0, 0, 0, kind), m.From)
	dst = append(append(dst, byte(len(m.History))), m.History...)
	var err error
	if m.Hello != nil {
		var text []byte
		text, err = json.Marshal(m.Hello)
		dst = append(dst, text...)
	} else {
		dst, err = proto.MarshalOptions{}.MarshalAppend(dst, m.Raft)
	}
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst, err
}

var errMalformed = errors.New("a malformed message")

// parseMessage decodes the payload of a frame. The result does not refer to the payload.
func parseMessage(payload []byte) (m raftgroup.Message, err error) {
	const headerSize = 10
	if len(payload) < headerSize {
		return m, errMalformed
	}
	kind := payload[0]
	historySize := int(payload[headerSize-1])
	rest := payload[headerSize:]
	if (historySize != 0 && historySize != replication.IDLen) || historySize > len(rest) {
		return m, errMalformed
	}
	m.From, m.History = binary.LittleEndian.Uint64(payload[1:]), string(rest[:historySize])
	switch body := rest[historySize:]; {
	case kind == kindRaft:
		m.Raft = new(pb.Message)
		return m, proto.Unmarshal(body, m.Raft)
	case kind == kindHello && len(body) <= maxHandshakeFrame:
		m.Hello = new(raftgroup.Hello)
		if err := json.Unmarshal(body, m.Hello); err != nil {
			return m, err
		}
		m.Hello.Defect = printable(m.Hello.Defect)
		return m, validateAddresses(m.Hello)
	}
	return m, errMalformed
}

// validateAddresses checks the addresses of a Hello, which end up in replies and in the log.
func validateAddresses(h *raftgroup.Hello) error {
	addresses := slices.Concat([]string{h.To}, h.Addresses, h.MovedWithin)
	if h.From != "" {
		addresses = append(addresses, h.From)
	}
	for _, text := range addresses {
		if a, err := config.ParseRaftAddress(text); err != nil || a.String() != text {
			return fmt.Errorf("a message with the invalid address '%s'", printable(text))
		}
	}
	return nil
}

func (w *wire) readMessage() (raftgroup.Message, error) {
	payload, err := w.readFrame(maxMessageFrame)
	if err != nil {
		return raftgroup.Message{}, err
	}
	m, err := parseMessage(payload)
	if err == nil && !w.link.reaches(m.From) {
		err = fmt.Errorf("node %016x has sent a message in the name of %016x", w.link.peer.ID, m.From)
	}
	return m, err
}
