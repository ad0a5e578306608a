package engine

import (
	"sync"
	"sync/atomic"
)

// mailbox is a FIFO queue through which other goroutines send output to an event loop's sessions: pub/sub messages,
// MONITOR lines, replies to blocked commands, and invalidation messages. Each message has a payload of two parts, such
// as a channel name and a text. All payloads are stored back to back in one buffer. For the message "hi" on the channel
// "news":
//
//	messages   {Deliver, 4, 2} ...    a function and the lengths of the two parts
//	text       newshi ...             the parts "news" and "hi"
type mailbox struct {
	mu           sync.Mutex
	messages     []Message
	text         []byte
	wakeupPosted bool // a wakeup has been posted to the loop and has not started
	nonEmpty     atomic.Bool

	// Only the loop accesses these fields. They hold the messages that the loop has taken from the queue, and its
	// position in those messages.
	fetched     []Message
	fetchedText []byte
	next        int // index of the next message in fetched
	nextText    int // offset of the next payload in fetchedText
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
	needsWakeup := !b.wakeupPosted
	b.wakeupPosted = true
	b.nonEmpty.Store(true)
	b.mu.Unlock()
	if needsWakeup {
		l.Post(l.mailWakeup) // Post fails only if the loop has stopped, and then it has no sessions
	}
}

// onMailWakeup delivers the messages in the mailbox. If there are too many for one event loop iteration, it schedules
// itself again.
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
	needsWakeup := !b.wakeupPosted
	b.wakeupPosted = true
	b.mu.Unlock()
	if needsWakeup {
		l.Post(l.mailWakeup)
	}
}

// DrainMailbox delivers all messages in the loop's mailbox. The loop must be inside the gate.
func (l *Loop) DrainMailbox() {
	for l.fetchMail() {
		l.deliverNext()
	}
}

// fetchMail reports whether there is a message to deliver. If all previously fetched messages have been delivered, it
// first fetches the new messages.
func (l *Loop) fetchMail() bool {
	b := &l.box
	if b.next < len(b.fetched) {
		return true
	}
	if !b.nonEmpty.Load() {
		return false
	}
	spare, text := b.fetched[:0], b.fetchedText[:0]
	if cap(spare) > maxRetainedMessages || cap(text) > maxRetainedMailBytes {
		spare, text = nil, nil
	}
	b.mu.Lock()
	b.fetched, b.messages = b.messages, spare
	b.fetchedText, b.text = b.text, text
	b.nonEmpty.Store(false)
	b.mu.Unlock()
	b.next, b.nextText = 0, 0
	return len(b.fetched) > 0
}

func (l *Loop) deliverNext() {
	b := &l.box
	m := b.fetched[b.next]
	first := b.fetchedText[b.nextText:][:m.first]
	second := b.fetchedText[b.nextText+m.first:][:m.second]
	b.next++
	b.nextText += m.first + m.second
	b.fetched[b.next-1].Arg = nil // the reused buffer must not keep the argument alive
	m.Deliver(l, m.Arg, first, second)
}
