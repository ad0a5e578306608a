package engine

import (
	"sync"
	"sync/atomic"
)

// mailbox is a FIFO queue through which other goroutines send output to a loop's sessions: pub/sub messages, MONITOR
// lines, replies to blocked commands, and invalidation messages. All payloads are stored back to back in one buffer:
//
//	messages   {Deliver, 4, 2} {Deliver, ...}    a function and the lengths of two payload parts
//	text       newshi ...
type mailbox struct {
	mu           sync.Mutex
	messages     []Message
	text         []byte
	wakeupPosted bool // a wakeup has been posted to the loop and has not started
	nonEmpty     atomic.Bool

	// These fields belong to the loop: the messages that it has fetched, and its position in them.
	taken     []Message
	takenText []byte
	next      int // index in taken
	nextText  int // offset in takenText
}

// Message is an entry in a mailbox. The loop calls Deliver with Arg and the two parts of the payload, which are valid
// only during the call.
type Message struct {
	Deliver       func(l *Loop, arg any, first, second []byte)
	Arg           any // may be nil
	first, second int // lengths of the payload parts
}

// An empty mailbox keeps its buffers up to these sizes.
const (
	maxRetainedMailBytes = 256 << 10
	maxRetainedMessages  = 4096
)

// Mail adds a message with a copy of a two-part payload to the loop's mailbox and wakes the loop. Any goroutine may
// call it.
func (l *Loop) Mail(m Message, first, second []byte) {
	b := &l.box
	m.first, m.second = len(first), len(second)
	b.mu.Lock()
	b.messages = append(b.messages, m)
	b.text = append(append(b.text, first...), second...)
	call := !b.wakeupPosted
	b.wakeupPosted = true
	b.nonEmpty.Store(true)
	b.mu.Unlock()
	if call {
		l.Post(l.mailWakeup) // a stopped loop has no sessions, so failure is harmless
	}
}

// onMailWakeup delivers the messages in the mailbox. If there are too many for one turn, it schedules itself again.
func (l *Loop) onMailWakeup() {
	b := &l.box
	b.mu.Lock()
	b.wakeupPosted = false
	b.mu.Unlock()
	l.Enter()
	l.pushedBytes = 0
	for l.fetchMail() && l.pushedBytes < maxPushPerTurn {
		l.deliverNext()
	}
	l.EnforceClientLimits()
	more := l.fetchMail()
	l.Leave()
	if !more {
		return
	}
	b.mu.Lock()
	call := !b.wakeupPosted
	b.wakeupPosted = true
	b.mu.Unlock()
	if call {
		l.Post(l.mailWakeup)
	}
}

// DrainMailbox delivers all messages in the loop's mailbox. The loop must be inside the gate.
func (l *Loop) DrainMailbox() {
	for l.fetchMail() {
		l.deliverNext()
	}
}

// fetchMail reports whether there is a message to deliver. When all fetched messages are delivered, it fetches the new
// ones.
func (l *Loop) fetchMail() bool {
	b := &l.box
	if b.next < len(b.taken) {
		return true
	}
	if !b.nonEmpty.Load() {
		return false
	}
	taken, text := b.taken[:0], b.takenText[:0]
	if cap(taken) > maxRetainedMessages || cap(text) > maxRetainedMailBytes {
		taken, text = nil, nil
	}
	b.mu.Lock()
	b.taken, b.messages = b.messages, taken
	b.takenText, b.text = b.text, text
	b.nonEmpty.Store(false)
	b.mu.Unlock()
	b.next, b.nextText = 0, 0
	return len(b.taken) > 0
}

func (l *Loop) deliverNext() {
	b := &l.box
	m := b.taken[b.next]
	first := b.takenText[b.nextText:][:m.first]
	second := b.takenText[b.nextText+m.first:][:m.second]
	b.next++
	b.nextText += m.first + m.second
	b.taken[b.next-1].Arg = nil // the reused buffer must not keep the argument alive
	m.Deliver(l, m.Arg, first, second)
}
