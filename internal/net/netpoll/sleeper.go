package netpoll

import "time"

// sleeper is the waiter of a loop whose connections are all served by goroutines: it only has to sleep.
type sleeper struct {
	signal chan struct{} // of capacity 1
	timer  *time.Timer
}

func newSleeper() *sleeper {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &sleeper{signal: make(chan struct{}, 1), timer: t}
}

func (s *sleeper) wait(l *Loop) {
	if l.busy() {
		return
	}
	l.publish()
	l.inbox.asleep.Store(true)
	if !l.inbox.nonEmpty.Load() {
		s.timer.Reset(time.Until(l.nextTick))
		l.count.Waits++
		select {
		case <-s.signal:
		case <-s.timer.C:
		}
		s.timer.Stop()
	}
	l.inbox.asleep.Store(false)
}

func (s *sleeper) wake() {
	select {
	case s.signal <- struct{}{}:
	default: // a signal is already there, left over from a wait that ended by itself
	}
}

func (s *sleeper) begin() {}

// worked is not known: a goroutine has no time of its own.
func (s *sleeper) worked() time.Duration { return 0 }

// forget has nothing to do: the goroutines of a connection know its loop, so that it stays there.
func (s *sleeper) forget(*Conn) {}

func (s *sleeper) close() { s.timer.Stop() }
