package engine

import (
	"sync"
	"sync/atomic"
)

// mailbox is what other threads have for a loop's sessions: messages, lines for MONITOR, replies of commands that had
// to wait, and notes about caching. Letters are delivered in the order in which they came.
//
//	letters   {deliver 4 2} {deliver ...}    function and the lengths of its two parts of text
//	text      newshi ...
type mailbox struct {
	mu           sync.Mutex
	messages     []Message
	text         []byte
	wakeupPosted bool // the loop was asked to open the box and has not begun to
	nonEmpty     atomic.Bool

	// The loop's own: what it took out of the box, and how far it got with it.
	taken     []Message
	takenText []byte
	next      int // in taken
	nextText  int // in takenText
}

// Message is something for a loop's sessions. Its text lies in the mailbox.
type Message struct {
	Deliver       func(l *Loop, arg any, first, second []byte)
	Arg           any // what deliver needs beside the text; nil: nothing
	first, second int // lengths of the two parts of the text
}

// maxRetainedMailBytes is the largest buffer that an empty mailbox keeps, in bytes and in letters.
const (
	maxRetainedMailBytes = 256 << 10
	maxRetainedMessages  = 4096
)

// Mail puts a letter with a text of two parts into the loop's mailbox and wakes the loop. Any goroutine may call it.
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
		l.Post(l.mailWakeup) // a loop that has ended has no sessions
	}
}

// onMailWakeup is the loop's answer to a call: it opens its mailbox, and comes back if there was too much for one turn.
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

// DrainMailbox delivers everything that is in the loop's mailbox; inside the gate.
func (l *Loop) DrainMailbox() {
	for l.fetchMail() {
		l.deliverNext()
	}
}

// fetchMail says whether there is a letter to deliver; it empties the box when all that was taken is delivered.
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
	b.taken[b.next-1].Arg = nil // the buffer is used again
	m.Deliver(l, m.Arg, first, second)
}
