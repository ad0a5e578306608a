package cli

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/progress"
)

// magicLen is the length of the random text that is echoed last, so that its reply tells that all others have arrived.
const magicLen = 20

// pipeMode sends standard input to the server, reading replies at the same time.
//
//	stdin ─▶ feed ─▶ server ─▶ collect ─▶ counts
func (c *CLI) pipeMode() error {
	magic := make([]byte, magicLen)
	rand.Read(magic)
	p := &pipe{cli: c, magic: string(magic), sent: make(chan error), replies: make(chan resp.Value, 1024), lost: make(chan error, 1)}
	c.bar.Start(progress.Bytes, inputSize(c.stdin))
	go p.feed()
	go p.collect()
	return p.count()
}

// inputSize is the size of the file that is read, -1 if that is not known.
func inputSize(f *os.File) int64 {
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return info.Size()
	}
	return -1
}

type pipe struct {
	cli     *CLI
	magic   string
	sending atomic.Int64    // bytes sent so far
	sent    chan error      // nil when all was sent; or why it could not be
	replies chan resp.Value // as they come
	lost    chan error      // why there are no more
}

// feed sends standard input, and the echo.
func (p *pipe) feed() {
	_, err := io.Copy(io.MultiWriter(p.cli.conn.Conn, counter{&p.sending}), p.cli.in)
	p.sent <- err // and not behind the echo, whose reply could overtake it
	if err == nil {
		// The empty line in front ends what a truncated input may have begun; otherwise it means nothing. If it cannot
		// be sent, collect finds out.
		p.cli.conn.Write(resp.AppendCommand([]byte("\r\n"), "ECHO", p.magic))
	}
}

// counter adds up what is written.
type counter struct{ n *atomic.Int64 }

func (c counter) Write(b []byte) (int, error) {
	c.n.Add(int64(len(b)))
	return len(b), nil
}

func (p *pipe) collect() {
	for {
		v, err := p.cli.conn.reply()
		if err != nil {
			p.lost <- err
			return
		}
		p.replies <- v
	}
}

// count counts replies until the echo comes.
func (p *pipe) count() error {
	c := p.cli
	var errorCount, replyCount int64
	var timeout <-chan time.Time
	limit := time.Duration(c.opt.PipeTimeoutSec)*time.Second + time.Second
	allSent, done := false, false
	for !done {
		select {
		case err := <-p.sent:
			if err != nil {
				// If the server closed, its last replies say why, and collect finds out.
				text := errText(err)
				if p.drain(&errorCount) {
					return &exit{status: 1}
				}
				return fail("Error writing to the server: %s\n", text)
			}
			c.bar.End()
			fmt.Fprint(c.out, "All data transferred. Waiting for the last reply...\n")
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
			c.bar.Set(p.sending.Load())
		case err := <-p.lost:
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
		return &exit{status: 1}
	}
	return nil
}

// drain prints the errors among the replies that have arrived, and reports whether there were any.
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
