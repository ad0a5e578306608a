package relay

import (
	"encoding/json"
	"net/netip"
	"time"
)

// Hello begins a link.
type Hello struct {
	Version int
	// The remaining fields describe the link to settle. Link is 0 if there is none.
	Link    uint64
	History string // see Welcome
	From    int64  // the log position after which the relay may lack replies or messages
	// HasSubscribers asks the leader to look for messages too.
	HasSubscribers bool
}

// Welcome follows the last receipt of the previous link.
type Welcome struct {
	// Link identifies the new link. It is random, because it gives access to the link's receipts.
	Link    uint64
	History string // the replication ID of the group, which a forced recovery changes
	Term    uint64
	// Known is the log position after which the leader has found all receipts and messages. It may exceed Hello.From.
	Known int64
	// Position precedes all receipts of the new link. It is NoPosition if the group does not log them yet.
	Position        int64
	ElectionTimeout time.Duration
}

// AppendJSON appends a Hello or a Welcome.
func AppendJSON(dst []byte, kind Kind, v any) []byte {
	body, _ := json.Marshal(v) // cannot fail for these types
	return append(AppendHeader(dst, kind, 0, len(body)), body...)
}

// Origin describes a client.
type Origin struct {
	Remote, Local netip.AddrPort // invalid for a Unix socket
	TLS           bool
	Names         []string // the user names in the client's certificate, which the relay has verified
}

// Open opens or resumes a session.
type Open struct {
	Origin
	Answered int64 // this much of the input has been answered before; see Frame.Kept
	Repeated int64 // this much of the input has been sent to a leader before
	Messages int64 // the log position up to which a subscriber has had its messages
	Note     []byte
	State    []byte // for EachEntry; empty for a new session
}

// Append appends o as a message.
func (o *Open) Append(dst []byte, session uint64) []byte {
	dst, start := begin(dst, KindOpen, session)
	isTLS := int64(0)
	if o.TLS {
		isTLS = 1
	}
	dst = appendNumbers(dst, o.Answered, o.Repeated, o.Messages, isTLS)
	remote, _ := o.Remote.MarshalBinary() // cannot fail
	local, _ := o.Local.MarshalBinary()
	for _, field := range [...][]byte{remote, local, o.Note, o.State} {
		dst = appendBytes(dst, field)
	}
	for _, name := range o.Names {
		dst = appendBytes(dst, name)
	}
	return finish(dst, start)
}

// ParseOpen decodes the body of a message. The result refers to it.
func ParseOpen(body []byte) (o Open, err error) {
	d := decoder{rest: body}
	o.Answered, o.Repeated, o.Messages, o.TLS = d.number(), d.number(), d.number(), d.number() != 0
	if o.Remote.UnmarshalBinary(d.bytes()) != nil || o.Local.UnmarshalBinary(d.bytes()) != nil || o.Answered < 0 {
		return o, ErrMalformed
	}
	o.Note, o.State = d.bytes(), d.bytes()
	for len(d.rest) != 0 {
		o.Names = append(o.Names, string(d.bytes()))
	}
	return o, d.err
}

// Flags is what a relay has to know of a session.
type Flags int64

// The flags. Their values are stored in the log.
const (
	Authenticated Flags = 1 << iota
	Subscribed
	Blocked       // the first unanswered command has run, and waits as BLPOP does
	InTransaction // after MULTI or WATCH
	Final         // no more commands run, as after QUIT
	Unframed      // the session cannot be resumed, and its output is to be passed on at once, as that of a replica
	WantsAck      // a write may be waiting for the acknowledgment of this frame
)

// A Frame follows the replies to some commands.
type Frame struct {
	Answered int64 // the position in the input up to which all commands have had their replies
	// Kept is the amount of input before Answered that the relay must keep, because it is queued in a transaction.
	Kept  int64
	Flags Flags
	// Messages, if not 0, is a log position up to which all messages precede this frame. No earlier message is meant
	// for a subscription that begins in it.
	Messages int64
	// The relay stores the session's state without understanding it.
	Note    []byte // replaces the previous one
	Changes []byte // to apply to the named values; see AppendEntry
}

// Append appends f as a message.
func (f *Frame) Append(dst []byte, session uint64) []byte {
	dst, start := begin(dst, KindFrame, session)
	return finish(f.appendFields(dst), start)
}

func (f *Frame) appendFields(dst []byte) []byte {
	dst = appendNumbers(dst, f.Answered, f.Kept, int64(f.Flags), f.Messages)
	return appendBytes(appendBytes(dst, f.Note), f.Changes)
}

func (d *decoder) frame() Frame {
	return Frame{d.number(), d.number(), Flags(d.number()), d.number(), d.bytes(), d.bytes()}
}

// A Receipt is a Frame in the log. It may overlap what the relay has received.
type Receipt struct {
	Frame
	From    int64 // the position of Replies among the replies of the session
	Replies []byte
}

// Append appends r as a message. Its replies are r.Replies followed by more.
func (r *Receipt) Append(dst []byte, session uint64, more []byte) []byte {
	dst, start := begin(dst, KindReceipt, session)
	dst = appendNumbers(r.appendFields(dst), r.From)
	return finish(append(append(dst, r.Replies...), more...), start)
}

// AppendEntry appends a named value of a session's state. An empty value deletes the name.
func AppendEntry[T ~string | ~[]byte](dst []byte, name string, value T) []byte {
	return appendBytes(appendBytes(dst, name), value)
}

// EachEntry calls visit for the results of AppendEntry, until it returns an error.
func EachEntry(entries []byte, visit func(name, value []byte) error) error {
	for d := (decoder{rest: entries}); len(d.rest) != 0; {
		name, value := d.bytes(), d.bytes()
		if d.err != nil {
			return d.err
		}
		if err := visit(name, value); err != nil {
			return err
		}
	}
	return nil
}

// An Ack tells what the relay has received for a session.
type Ack struct {
	Frames  int64 // the number of frames
	Replies int64 // the size of their replies
	Passed  int64 // the size of all output that no longer counts toward the Window
}

// ParseInput decodes the body of a message of the kind KindInput.
func ParseInput(body []byte) (a Ack, input []byte, err error) {
	d := decoder{rest: body}
	a = Ack{d.number(), d.number(), d.number()}
	return a, d.rest, d.err
}

// Progress tells a relay from where in the log it has to settle the link.
type Progress struct {
	// The sessions up to Opened have been sent the frames of all their receipts, and all their messages, up to the log
	// position Position. Those in Lagging have other positions.
	Opened   uint64
	Position int64
	Lagging  map[uint64]int64
}

// Append appends p as a message.
func (p *Progress) Append(dst []byte) []byte {
	dst, start := begin(dst, KindProgress, 0)
	dst = appendNumbers(dst, int64(p.Opened), p.Position)
	for session, position := range p.Lagging {
		dst = appendNumbers(dst, int64(session), position)
	}
	return finish(dst, start)
}

// ParseProgress decodes the body of a message.
func ParseProgress(body []byte) (Progress, error) {
	d := decoder{rest: body}
	p := Progress{Opened: uint64(d.number()), Position: d.number(), Lagging: map[uint64]int64{}}
	for len(d.rest) != 0 {
		session := uint64(d.number())
		p.Lagging[session] = d.number()
	}
	return p, d.err
}

// EachReceipt calls visit with each encoded message of a link in the data of a record of the log.
func EachReceipt(data []byte, link uint64, visit func(encoded []byte)) error {
	for current := uint64(0); len(data) != 0; {
		m, size, err := Cut(data)
		switch {
		case err != nil || size > len(data):
			return ErrMalformed
		case m.Kind == KindLink:
			current = m.Session
		case current == link:
			visit(data[:size])
		}
		data = data[size:]
	}
	return nil
}
