package accounts

import "time"

const (
	// slice is how long a client with a share runs commands before the others get a turn. It is less than a round trip.
	slice = 20 * time.Microsecond

	// The system calls that read requests and write replies are made between the turns of the clients, so their cost is
	// estimated.
	costPerTurn = 5 * time.Microsecond
	costPerWait = 25 * time.Microsecond // for the timer and the wakeup of a client that has been queued
	bytesPerNs  = 2
)

// A Client is the link from a connection to its account. It belongs to the event loop of the connection.
type Client struct {
	*Account
	hasPlace bool
	state    state
	unpaid   time.Duration
	ticket   uint64 // its rank in the queue of the share; 0 unless its next command has had to wait there
}

// state is where a client is in its use of the share.
type state uint8

const (
	idle        state = iota
	running           // it has run a command in this turn
	interrupted       // its next command was admitted, but has had to wait for something else
	mustQueue         // MayRun has refused it, and EndTurn has yet to queue it
	queued
	woken
)

// Join moves the client to a place in an account. If none is free, it returns false and changes nothing.
func (c *Client) Join(a *Account) bool { return c.join(a, 1) }

// Rejoin is like Join, for a client that had a place on the previous leader of a Raft group. New clients may have taken
// that since, so the limit is doubled for it.
func (c *Client) Rejoin(a *Account) bool { return c.join(a, 2) }

func (c *Client) join(a *Account, factor int64) bool {
	if c.Account == a && c.hasPlace {
		return true
	}
	if !a.takePlace(factor) {
		return false
	}
	c.Attach(a)
	c.hasPlace = true
	return true
}

// Attach moves the client to an account, which may be its current one, without a place there.
func (c *Client) Attach(a *Account) {
	if c.hasPlace {
		c.places.Add(-1)
	}
	if c.unpaid != 0 {
		c.share.pay(c.unpaid, waiter{})
	}
	c.Account, c.hasPlace, c.unpaid, c.ticket = a, false, 0, 0
}

// HasPlace reports whether the client may run all commands that its user may.
func (c *Client) HasPlace() bool { return c.hasPlace }

// HasShare reports whether the client's CPU time is limited. If so, the caller must use MayRun and EndTurn.
func (c *Client) HasShare() bool { return c.limits.CPUPercent != 0 }

// Spend records CPU time, in ns, which the client pays at the end of its turn.
func (c *Client) Spend(ns int64) {
	if c.HasShare() {
		c.unpaid += time.Duration(ns)
	}
}

// MayRun reports whether the client may run its next command, or else must end its turn. ns is the CPU time that it has
// used since the last Spend.
func (c *Client) MayRun(ns int64) bool {
	switch {
	case c.state == queued:
	case c.state == running && c.unpaid+time.Duration(ns) >= slice:
		c.state = mustQueue
	case c.state == running, c.state == interrupted:
		c.state = running
	case c.unpaid < slice && c.share.admits(c.state == woken): // background work is paid for only now
		c.state, c.ticket = running, 0
	default:
		c.state = mustQueue
	}
	return c.state == running
}

// MayReceive is like MayRun, for a command that takes several turns to arrive. It begins a slice of its own.
func (c *Client) MayReceive() bool { return c.MayRun(int64(slice)) }

// EndTurn pays for a turn in which the given bytes were read and written. isPostponed tells whether the client's next
// command is waiting. If MayRun has refused it, wake is called later, on any goroutine. wake must not block, and must
// have Woken called.
func (c *Client) EndTurn(bytes int64, isPostponed bool, wake func()) {
	cost, before := c.unpaid+costPerTurn+time.Duration(bytes/bytesPerNs), c.state
	switch {
	case before == mustQueue:
		c.state = queued
		cost += costPerWait
	case before == queued:
		wake = nil
	case isPostponed && before != idle: // it may hold something meanwhile, such as cold values that have been read
		c.state, wake = interrupted, nil
	default:
		c.state, wake = idle, nil
	}
	c.unpaid = 0
	c.ticket = c.share.pay(cost, waiter{c.ticket, wake})
}

// IsQueued reports whether the client waits for its share.
func (c *Client) IsQueued() bool { return c.state == queued }

// Woken ends the wait; see EndTurn.
func (c *Client) Woken() { c.state = woken }
