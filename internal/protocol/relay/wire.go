package relay

import (
	"encoding/binary"
	"errors"
	"time"
)

// Version is the version of the protocol. Both ends of a link must have the same.
const Version = 1

// Kind is the kind of a Message. The numbers of KindReceipt, KindUnknownReply and KindLink are stored in the log.
type Kind byte

// The messages of the leader.
const (
	KindReceipt      Kind = iota + 1 // a Receipt of the previous link, for a session with its ID on that link
	KindUnknownReply                 // like KindReceipt, for a command whose reply is unknown; the position after it
	KindLink                         // only in the log; the field Session is the link of the receipts that follow
	KindWelcome                      // a Welcome
	KindOutput                       // bytes for the client, which the next KindFrame or KindPush completes
	KindFrame                        // a Frame
	KindPush                         // the output is not a reply; the log position of the last message in it, or 0
	KindCredit                       // the position up to which the relay may send input
	KindClose                        // the session has ended
	KindPing                         // asks for KindPong
	KindProgress                     // a Progress
	KindGoodbye                      // the node ends the link because it no longer leads
)

// The messages of the relay.
const (
	KindHello   Kind = iota + 64 // a Hello
	KindOpen                     // an Open; the IDs of a link's sessions count from 1
	KindResumed                  // all sessions of the previous link have been opened
	KindInput                    // an Ack, followed by the client's bytes, if any
	KindHangup                   // the client has hung up; the fields of a netpoll.Hangup; may overtake its input
	KindEOF                      // the input has ended
	KindPong                     // follows the reports of all hangups before the ping
)

const (
	// Window is the number of bytes of one session that may be on their way in each direction. A frame that has been
	// begun is completed regardless.
	Window = 256 << 10
	// MaxUnlogged is the size of the earlier replies beyond which a write waits, instead of logging them.
	MaxUnlogged = 64 << 10
	// PingInterval is the time between the regular pings of the leader.
	PingInterval = 40 * time.Millisecond
	// MaxRelayMessage is the size of the largest message from a relay.
	MaxRelayMessage = 64 << 20
	// NoPosition stands for a log position from which nothing can be proved.
	NoPosition = -1
)

// A Message is the unit of a link. Session is 0 if it concerns the whole link.
type Message struct {
	Kind    Kind
	Session uint64
	Body    []byte
}

// ErrMalformed is the error for bytes that do not follow the protocol.
var ErrMalformed = errors.New("a message of the relay protocol is malformed")

// Cut decodes the message at the start of b, and returns its size. If that exceeds len(b), the message is incomplete,
// and m is the zero value.
func Cut(b []byte) (m Message, size int, err error) {
	const maxBody = 1 << 40
	if len(b) == 0 {
		return m, 1, nil
	}
	var header [2]uint64
	size = 1
	for i := range header {
		number, n := binary.Uvarint(b[size:])
		switch {
		case n == 0:
			return m, len(b) + 1, nil
		case n < 0:
			return m, 0, ErrMalformed
		}
		header[i], size = number, size+n
	}
	end := size + int(header[1])
	if header[1] > maxBody || end < size || uint64(end-size) != header[1] {
		return m, 0, ErrMalformed
	}
	if end > len(b) {
		return m, end, nil
	}
	return Message{Kind(b[0]), header[0], b[size:end]}, end, nil
}

// AppendHeader appends the part of a message that precedes a body of the given size.
func AppendHeader(dst []byte, kind Kind, session uint64, size int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(dst, byte(kind)), session), uint64(size))
}

// AppendNumbers appends a message whose body consists of numbers, which Numbers decodes.
func AppendNumbers(dst []byte, kind Kind, session uint64, numbers ...int64) []byte {
	dst, start := begin(dst, kind, session)
	return finish(appendNumbers(dst, numbers...), start)
}

// Numbers decodes the body of a message from AppendNumbers.
func (m Message) Numbers(numbers ...*int64) error {
	d := decoder{rest: m.Body}
	for _, n := range numbers {
		*n = d.number()
	}
	return d.err
}

// begin appends the header of a message whose size is not known yet. finish completes it after the body.
func begin(dst []byte, kind Kind, session uint64) (b []byte, start int) {
	b = AppendHeader(dst, kind, session, 0)
	return b, len(b)
}

func finish(b []byte, start int) []byte {
	var digits [binary.MaxVarintLen64]byte
	size := len(b) - start
	n := binary.PutUvarint(digits[:], uint64(size))
	if n > 1 {
		b = append(b, digits[1:n]...)
		copy(b[start+n-1:], b[start:start+size])
	}
	copy(b[start-1:], digits[:n])
	return b
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func appendBytes[T ~string | ~[]byte](dst []byte, p T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(p))), p...)
}

// decoder reads the fields of a body. After an error, it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) number() int64 {
	number, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.rest, d.err = nil, ErrMalformed
		return 0
	}
	d.rest = d.rest[n:]
	return int64(number)
}

func (d *decoder) bytes() []byte {
	size := uint64(d.number())
	if size > uint64(len(d.rest)) {
		d.rest, d.err = nil, ErrMalformed
		return nil
	}
	p := d.rest[:size:size]
	d.rest = d.rest[size:]
	return p
}
