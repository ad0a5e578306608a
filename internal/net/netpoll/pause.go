package netpoll

import (
	"errors"
	"io"
	"syscall"
)

// A Pause says what becomes of a connection while Data is not called.
type Pause struct {
	Input  InputRule
	Hangup HangupRule
}

// An InputRule says whether a paused connection is read.
type InputRule uint8

const (
	// LeaveInput leaves the input in the socket.
	LeaveInput InputRule = iota
	// BufferInput goes on reading. It is for a pause that may have no end, because the peer cannot finish sending, or
	// even hang up, while the socket is full. Options.PausedInput must limit the input.
	BufferInput
	// EnoughInput reads nothing before the next call of Data, even after the pause, so that the input of a handler that
	// pauses often does not pile up. The pause must begin during Data, which must leave input unconsumed.
	EnoughInput
)

// A HangupRule says what becomes of the input of a paused connection whose peer hangs up.
type HangupRule uint8

const (
	// Drop closes the connection.
	Drop HangupRule = iota
	// Run passes the input to Data after the pause, even if the peer takes no more output.
	Run
	// RunUnlessAbandoned is Drop for a client that has given up (see Hangup), and otherwise Run.
	RunUnlessAbandoned
)

// Pause stops calls of Data until ResumeRead. If the connection is paused already, p replaces the earlier rules.
func (c *Conn) Pause(p Pause) {
	if c.closed {
		return
	}
	c.paused, c.pause = true, p
	c.hasEnough = c.hasEnough || p.Input == EnoughInput
	c.outlivesPeer = c.outlivesPeer || p.Hangup != Drop
	if p.Hangup == RunUnlessAbandoned {
		c.watchPause()
	}
	c.link.updateReading()
}

// PauseRead pauses with the rules LeaveInput and Drop.
func (c *Conn) PauseRead() { c.Pause(Pause{}) }

// Paused reports whether a pause is in force.
func (c *Conn) Paused() bool { return c.paused }

// ResumeRead ends a pause. Unconsumed input is passed to Data in the next turn, even if no more has arrived.
func (c *Conn) ResumeRead() {
	if c.closed || c.finishing {
		return
	}
	c.checkClientIfDue()
	if !c.resumed {
		c.resumed = true
		c.loop.resumed = append(c.loop.resumed, c)
	}
	if c.paused {
		c.paused, c.pause = false, Pause{}
		c.link.updateReading()
	}
}

// buffers reports whether a pause with BufferInput is in force.
func (c *Conn) buffers() bool { return c.pause.Input == BufferInput }

// ReadAheadLen returns the number of buffered input bytes that InputCap does not cover.
func (c *Conn) ReadAheadLen() int { return c.link.readAheadLen() }

// DropsOutput reports whether a write has failed, and the connection stays open only for the rest of its input.
func (c *Conn) DropsOutput() bool { return c.writeFailed.Load() }

// endsInput reports whether the error of a read is to be treated as EOF.
func (c *Conn) endsInput(err error) bool {
	return err == io.EOF || (c.outlivesPeer && errors.Is(err, syscall.ECONNRESET))
}

// reportInput calls Options.PausedInput if a pause with BufferInput is in force.
func (c *Conn) reportInput() {
	if c.buffers() {
		c.loop.poll.opts.PausedInput(c)
	}
}

// reportEOF calls Options.PausedEOF if the connection is paused.
func (c *Conn) reportEOF() {
	if f := c.loop.poll.opts.PausedEOF; f != nil && c.paused {
		f(c)
	}
}
