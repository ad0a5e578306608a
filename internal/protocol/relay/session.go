package relay

import (
	"bytes"
	"errors"
	"maps"
	"slices"
)

const (
	// maxInputMessage is the amount of input in one message.
	maxInputMessage = 64 << 10
	// maxIdleBuffer is the capacity of the largest empty buffer that a session keeps.
	maxIdleBuffer = 4 << 10
	// entryOverhead estimates the memory of a named value beyond its bytes.
	entryOverhead = 64
)

// A Session is the relay's end of a client's session. The zero value is a new one.
type Session struct {
	input  bytes.Buffer // from the position kept on
	output []byte       // of an incomplete frame

	// Positions in the input.
	kept, answered, sent int64
	credit               int64 // see KindCredit
	doubtful             int64 // the end of the last command that has run without a receipt
	suspect              int64 // the end of the input that a leader had been sent when it failed
	repeated             int64 // see Open

	ack      Ack
	acked    Ack   // as the leader knows it
	received int64 // the size of all output

	flags     Flags
	note      []byte
	state     map[string]entry
	stateSize int
	changes   int   // the number of names that state has been given
	messages  int64 // see Open
	position  int64 // the log position after which the session's receipts are missing; see Progress
}

// entry is a named value of the state.
type entry struct {
	value string
	rank  int // the values are restored in the order in which their names were added
}

// The reasons for which a session cannot be resumed.
var (
	errUnframed = errors.New("its output is not in the log")
	errUnknown  = errors.New("the log does not show what it has missed")
	errNoReply  = errors.New("a command has run, but its reply is not in the log")
	errSuspect  = errors.New("two leaders have failed while they had its command")
	errTooLarge = errors.New("its state is too large")
)

// Flags returns the flags of the last frame.
func (s *Session) Flags() Flags { return s.flags }

// Memory returns the size of the session's buffers and state, in bytes.
func (s *Session) Memory() int { return s.input.Cap() + cap(s.output) + cap(s.note) + s.stateSize }

// Write adds input of the client.
func (s *Session) Write(p []byte) { s.input.Write(p) }

// Unsent returns the amount of input that has yet to be sent on the current link.
func (s *Session) Unsent() int { return s.input.Len() - int(s.sent-s.kept) }

// Unanswered returns the amount of input that has had no reply, whether it has been sent or not.
func (s *Session) Unanswered() int { return s.input.Len() - int(s.answered-s.kept) }

// AppendInput appends as much of the unsent input as the leader has allowed.
func (s *Session) AppendInput(dst []byte, id uint64) []byte {
	for {
		n := min(s.Unsent(), int(s.credit-s.sent), maxInputMessage)
		if n <= 0 {
			return dst
		}
		dst = s.appendInput(dst, id, s.input.Bytes()[s.sent-s.kept:][:n])
		s.sent += int64(n)
	}
}

// AppendAck appends an acknowledgment, if there is anything to acknowledge. Input carries one too.
func (s *Session) AppendAck(dst []byte, id uint64) []byte {
	if s.ack == s.acked {
		return dst
	}
	return s.appendInput(dst, id, nil)
}

func (s *Session) appendInput(dst []byte, id uint64, input []byte) []byte {
	var space [32]byte
	ack := appendNumbers(space[:0], s.ack.Frames, s.ack.Replies, s.ack.Passed)
	s.acked = s.ack
	return append(append(AppendHeader(dst, KindInput, id, len(ack)+len(input)), ack...), input...)
}

// OwesAck reports whether the leader may be waiting for an acknowledgment, or soon would.
func (s *Session) OwesAck() bool {
	isWanted := s.flags&WantsAck != 0 && s.ack.Frames != s.acked.Frames
	return isWanted || s.ack.Passed-s.acked.Passed >= MaxUnlogged/2
}

// PassOutput records that the client is keeping up with its output, so that the leader may send more.
func (s *Session) PassOutput() { s.ack.Passed = s.received }

// Receive handles a message for the session, and returns output for the client, which is valid until the next call.
func (s *Session) Receive(m Message) (output []byte, err error) {
	var number int64
	switch m.Kind {
	case KindOutput:
		s.received += int64(len(m.Body))
		s.output = append(s.output, m.Body...)
		if s.flags&Unframed == 0 {
			return nil, nil
		}
	case KindFrame:
		d := decoder{rest: m.Body}
		f := d.frame()
		if d.err != nil {
			return nil, d.err
		}
		s.ack.Frames++
		s.ack.Replies += int64(len(s.output))
		err = s.apply(&f)
	case KindPush:
		err = m.Numbers(&number)
		s.messages = max(s.messages, number)
	case KindClose:
	case KindCredit:
		return nil, m.Numbers(&s.credit)
	case KindUnknownReply:
		err = m.Numbers(&number)
		s.doubtful = max(s.doubtful, number)
		return nil, err
	case KindReceipt:
		return s.receiveReceipt(m.Body)
	default:
		return nil, ErrMalformed
	}
	output, s.output = s.output, s.output[:0]
	if cap(output) > maxIdleBuffer {
		s.output = nil
	}
	return output, err
}

func (s *Session) receiveReceipt(body []byte) (output []byte, err error) {
	d := decoder{rest: body}
	f, from := d.frame(), d.number()
	known := s.ack.Replies - from
	switch {
	case d.err != nil:
		return nil, d.err
	case f.Answered <= s.answered:
		return nil, nil
	case known < 0 || known > int64(len(d.rest)): // an earlier receipt is missing, or has no reply
		s.doubtful = max(s.doubtful, f.Answered)
		return nil, nil
	}
	s.ack.Replies = from + int64(len(d.rest))
	return d.rest[known:], s.apply(&f)
}

func (s *Session) apply(f *Frame) error {
	kept := f.Answered - f.Kept
	if f.Answered < s.answered || f.Answered > s.sent || f.Kept < 0 || kept < s.kept {
		return ErrMalformed
	}
	s.input.Next(int(kept - s.kept))
	if s.input.Len() == 0 && s.input.Cap() > maxIdleBuffer {
		s.input = bytes.Buffer{}
	}
	s.kept, s.answered, s.flags, s.messages = kept, f.Answered, f.Flags, max(s.messages, f.Messages)
	s.note = append(s.note[:0], f.Note...)
	if f.Flags&Blocked != 0 { // the leader has survived the command
		s.suspect = 0
	}
	return EachEntry(f.Changes, s.setEntry)
}

func (s *Session) setEntry(name, value []byte) error {
	old, exists := s.state[string(name)]
	if exists {
		s.stateSize -= entryOverhead + len(name) + len(old.value)
	} else {
		s.changes++
		old.rank = s.changes
	}
	if len(value) == 0 {
		delete(s.state, string(name))
		return nil
	}
	if s.state == nil {
		s.state = map[string]entry{}
	}
	s.state[string(name)] = entry{string(value), old.rank}
	s.stateSize += entryOverhead + len(name) + len(value)
	return nil
}

// Detach is called when the link on which the session had an ID has ended. p is the last Progress of that link.
func (s *Session) Detach(id uint64, p *Progress) {
	s.output = nil
	if position, lags := p.Lagging[id]; lags {
		s.position = position
	} else if id <= p.Opened {
		s.position = p.Position
	}
	s.messages = max(s.messages, s.position)
}

// Needs returns the log position after which a detached session may lack replies or messages. ok is false if it can
// lack nothing.
func (s *Session) Needs() (position int64, ok bool) {
	switch isSubscribed := s.flags&Subscribed != 0; {
	case s.sent > s.answered && isSubscribed:
		return min(s.position, s.messages), true
	case s.sent > s.answered:
		return s.position, true
	default:
		return s.messages, isSubscribed
	}
}

// Settle is called for a detached session after its receipts. It returns an error if the session cannot be resumed.
// known is Welcome.Known, and hasFailed is set if the previous leader has crashed or hung, perhaps on this input.
func (s *Session) Settle(known int64, hasFailed bool) error {
	position, lacks := s.Needs()
	switch {
	case s.flags&Unframed != 0:
		return errUnframed
	case lacks && position < known:
		return errUnknown
	case s.doubtful > s.answered:
		return errNoReply
	case s.stateSize+len(s.note) > MaxRelayMessage/2:
		return errTooLarge
	case hasFailed && s.suspect > s.answered && s.sent > s.answered: // it could bring down every node
		return errSuspect
	case hasFailed:
		s.suspect = s.sent
	}
	s.repeated = max(s.repeated, s.sent)
	return nil
}

// AppendOpen appends the message that opens or resumes the session on a link. position is Progress.Position of that
// link, or at first Welcome.Position.
func (s *Session) AppendOpen(dst []byte, id uint64, from Origin, position int64) []byte {
	s.answered, s.suspect, s.repeated = s.answered-s.kept, s.suspect-s.kept, max(s.repeated-s.kept, 0)
	s.kept, s.sent, s.doubtful, s.credit = 0, 0, 0, Window
	s.ack, s.acked, s.received, s.position = Ack{}, Ack{}, 0, position
	if s.flags&Subscribed != 0 { // it has yet to get the messages that it has missed
		s.position = min(position, s.messages)
	} else {
		s.messages = 0
	}
	o := Open{Origin: from, Answered: s.answered, Repeated: s.repeated, Messages: s.messages, Note: s.note}
	byRank := func(a, b string) int { return s.state[a].rank - s.state[b].rank }
	for _, name := range slices.SortedFunc(maps.Keys(s.state), byRank) {
		o.State = AppendEntry(o.State, name, s.state[name].value)
	}
	return o.Append(dst, id)
}
