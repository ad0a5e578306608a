package cli

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/progress"
)

// magicLen is the length of a random string that is sent in a final ECHO command. When the server echoes the string,
// all other replies have arrived.
const magicLen = 20

// pipeMode implements --pipe (mass insertion). It sends standard input to the server while reading the replies.
//
//	stdin ─▶ sendInput ─▶ server ─▶ readReplies ─▶ countReplies
func (c *CLI) pipeMode() error {
	magic := make([]byte, magicLen)
	rand.Read(magic)
	p := &pipe{cli: c, magic: string(magic), sendDone: make(chan error), replies: make(chan resp.Value, 1024),
		readErr: make(chan error, 1)}
	c.bar.Start(progress.Bytes, inputSize(c.stdin))
	go p.sendInput()
	go p.readReplies()
	return p.countReplies()
}

// inputSize returns the size of f, or -1 if f is not a regular file.
func inputSize(f *os.File) int64 {
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return info.Size()
	}
	return -1
}

// pipe is the state shared by the goroutines of --pipe.
type pipe struct {
	cli       *CLI
	magic     string
	bytesSent atomic.Int64    // bytes sent so far
	sendDone  chan error      // receives nil when all input is sent, or the error
	replies   chan resp.Value // replies in order of arrival
	readErr   chan error      // receives the error that ended reading
	inputErr  error           // why the input was not sent to its end; valid after sendDone has delivered
}

// sendInput sends standard input, followed by the final ECHO.
func (p *pipe) sendInput() {
	err := copyCommands(io.MultiWriter(p.cli.conn.Conn, counter{&p.bytesSent}), p.cli.textInput())
	_, isMangled := errors.AsType[*textfile.LineError](err)
	_, isUnreadable := errors.AsType[*os.PathError](err)
	if isMangled || isUnreadable || errors.Is(err, errBadCommand) { // await the earlier replies
		p.inputErr, err = err, nil
	}
	// send this before writing ECHO, so that countReplies sees the end of input before the reply to ECHO
	p.sendDone <- err
	if err == nil {
		// The CRLF before ECHO terminates the last input command if it lacks a line ending; otherwise the server
		// ignores the CRLF. A write error need not be checked, because readReplies then also fails and reports it.
		_, _ = p.cli.conn.Write(resp.AppendCommand([]byte("\r\n"), "ECHO", p.magic))
	}
}

// copyCommands copies inline commands, up to a line that is not text. From the first command in RESP on, it does not
// check for text, because their arguments may be binary.
func copyCommands(server io.Writer, in *bufio.Reader) error {
	out := bufio.NewWriter(server)
	for number := 1; ; number++ {
		if in.Buffered() == 0 { // the next read may wait
			if err := out.Flush(); err != nil {
				return err
			}
		}
		if first, _ := in.Peek(1); string(first) == "*" { // an error recurs below
			if err := out.Flush(); err != nil {
				return err
			}
			return copyWholeCommands(server, in, number)
		}
		line, readErr := in.ReadString('\n')
		err := readErr
		if err == nil || err == io.EOF {
			err = textfile.CheckLine(line, number)
		}
		if err != nil {
			return cmp.Or(out.Flush(), err)
		}
		out.WriteString(line) // Flush returns the error
		if readErr == io.EOF {
			return out.Flush()
		}
	}
}

var errBadCommand = errors.New("is malformed")

// copyWholeCommands copies commands up to one that is malformed or cut off, which it holds back: the server would take
// what follows for the rest of it, and Redis does not check an argument's length. number is that of the first command.
func copyWholeCommands(server io.Writer, in io.Reader, number int) error {
	const readSize = 64 << 10
	limits := resp.DefaultLimits()
	limits.MaxBulkLen, limits.MaxInline = math.MaxInt64, math.MaxInt // the server has its own limits
	var parser resp.Parser
	var buf []byte
	var args [][]byte
	for {
		buf = slices.Grow(buf, readSize)
		size, readErr := in.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+size]
		if readErr == io.EOF && len(buf) != 0 && buf[len(buf)-1] != '\n' { // the last command needs no line end
			buf = append(buf, "\r\n"...)
		}
		whole, ok, parseErr := 0, true, error(nil)
		for ok {
			args, size, ok, parseErr = parser.Next(args[:0], buf[whole:], &limits, true)
			whole += size
			number += min(1, len(args))
		}
		if whole > 0 {
			if _, err := server.Write(buf[:whole]); err != nil {
				return err
			}
			buf = append(buf[:0], buf[whole:]...)
		}
		switch {
		case parseErr != nil:
			return fmt.Errorf("command %d %w (%w)", number, errBadCommand, parseErr)
		case readErr == io.EOF && len(buf) != 0:
			return fmt.Errorf("command %d %w (it is cut off, or a length is too large)", number, errBadCommand)
		case readErr == io.EOF:
			return nil
		case readErr != nil:
			return readErr
		}
	}
}

// counter is an io.Writer that counts bytes.
type counter struct{ n *atomic.Int64 }

func (c counter) Write(b []byte) (int, error) {
	c.n.Add(int64(len(b)))
	return len(b), nil
}

// readReplies forwards the server's replies to p.replies until reading fails.
func (p *pipe) readReplies() {
	for {
		v, err := p.cli.conn.reply()
		if err != nil {
			p.readErr <- err
			return
		}
		p.replies <- v
	}
}

// countReplies counts replies and errors until the reply to the final ECHO arrives.
func (p *pipe) countReplies() error {
	c := p.cli
	var errorCount, replyCount int64
	var timeout <-chan time.Time
	limit := time.Duration(c.opt.PipeTimeoutSec)*time.Second + time.Second
	allSent, done := false, false
	for !done {
		select {
		case err := <-p.sendDone:
			if err != nil {
				// If the server closed the connection, its last error replies explain why, so print those instead of
				// the write error.
				text := errText(err)
				if p.drain(&errorCount) {
					return &exitError{status: 1}
				}
				return fail("Error writing to the server: %s\n", text)
			}
			c.bar.End()
			if p.inputErr != nil {
				fmt.Fprintf(c.stderr, "Reading from standard input: %s. Only earlier lines were sent.\n", p.inputErr)
				errorCount++
			} else {
				fmt.Fprint(c.out, "All data transferred. Waiting for the last reply...\n")
			}
			c.out.Flush()
			allSent = true
		case v := <-p.replies:
			switch {
			case v.IsError():
				fmt.Fprintf(c.stderr, "%s\n", v.Str)
				errorCount++
			case v.Type == resp.TypeBulk && v.Str == p.magic:
				fmt.Fprint(c.out, "Last reply received from server.\n")
				done = true
				continue
			}
			replyCount++
			c.bar.Set(p.bytesSent.Load())
		case err := <-p.readErr:
			p.drain(&errorCount)
			return fail("Error reading replies from server: %s\n", err)
		case <-timeout:
			fmt.Fprintf(c.stderr, "No replies for %d seconds: exiting.\n", c.opt.PipeTimeoutSec)
			errorCount++
			done = true
		}
		if allSent && c.opt.PipeTimeoutSec > 0 {
			timeout = time.After(limit)
		}
	}
	fmt.Fprintf(c.out, "errors: %d, replies: %d\n", errorCount, replyCount)
	if errorCount > 0 {
		return &exitError{status: 1}
	}
	return nil
}

// drain prints the errors among the replies received so far, and reports whether any error has occurred.
func (p *pipe) drain(errorCount *int64) bool {
	for {
		select {
		case v := <-p.replies:
			if v.IsError() {
				fmt.Fprintf(p.cli.stderr, "%s\n", v.Str)
				*errorCount++
			}
		default:
			return *errorCount > 0
		}
	}
}
