package integration_test

import (
	"testing"
	"time"

	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// countingSubscriber counts how often the loop does the periodic work of a session.
type countingSubscriber struct {
	engine.Subscriber
	visits *int64
}

func (c countingSubscriber) Tick() { *c.visits++ }

// An idle session rests for 1 ms per session of its loop, however many ticks there are meanwhile.
func TestTicksPassOverIdleSessions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const sessions, ticks = 50, 100
		ts := servertest.Start(t, 1)
		for range sessions {
			ts.Dial().Do("subscribe", "channel")
		}
		var visits, elapsedMs int64
		ts.OnEachLoop(func(l *engine.Loop) {
			for _, s := range l.Sessions {
				subscriber := s.Roles.Subscriber
				s.Roles.Subscriber = countingSubscriber{subscriber, &visits}
				defer func() { s.Roles.Subscriber = subscriber }()
			}
			ts.Engine.Tick(ts.Poll.Loops()[0], time.Now())
			began := l.Worker.Now
			for range ticks {
				ts.Engine.Tick(ts.Poll.Loops()[0], time.Now())
			}
			elapsedMs = l.Worker.Now - began
		})
		if limit := sessions * (2 + elapsedMs/sessions); visits > limit {
			t.Errorf("%d ticks in %d ms have made %d visits, want at most %d", ticks, elapsedMs, visits, limit)
		}
	})
}
