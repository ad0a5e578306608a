// Package oracletest runs a real Redis or Valkey server as an oracle for differential tests.
//
// Low-level packages use it to compare numbers, patterns and byte formats with the results of redis-server. It includes
// a minimal RESP2 client, so that it does not depend on those packages. Only tests import it.
package oracletest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Server is a running redis-server and one connection to it. It is not safe for concurrent use.
type Server struct {
	tb   testing.TB
	conn net.Conn
	in   *bufio.Reader
	out  *bufio.Writer
}

// Reply is a RESP2 reply.
type Reply struct {
	Kind  byte    // '+', '-', ':', '$' or '*' as on the wire
	Text  string  // set for all kinds but '*'
	Null  bool    // only for '$' and '*'
	Elems []Reply // only for '*'
}

// Start runs Redis 8.0 with the given arguments on a Unix socket until the test ends. If it is not installed, Start
// calls [Missing].
func Start(tb testing.TB, args ...string) *Server {
	tb.Helper()
	return StartReal(tb, Redis8, args...)
}

// StartReal is like Start for any server that Find supports.
func StartReal(tb testing.TB, server string, args ...string) *Server {
	tb.Helper()
	path := Need(tb, server, "redis-server")
	// Do not use tb.TempDir, whose path may be too long for a socket address.
	dir, err := os.MkdirTemp("", "oracle")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	args = append([]string{"--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir}, args...)
	cmd := exec.Command(path, args...)
	log, err := cmd.StdoutPipe()
	if err != nil {
		tb.Fatal(err)
	}
	startForTest(tb, cmd)
	waitReady(tb, log)
	return Dial(tb, "unix", socket)
}

// Dial opens a connection, which is closed when the test ends.
func Dial(tb testing.TB, network, address string) *Server {
	tb.Helper()
	conn, err := net.Dial(network, address)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { conn.Close() })
	return newServer(tb, conn)
}

func newServer(tb testing.TB, conn net.Conn) *Server {
	return &Server{tb, conn, bufio.NewReaderSize(conn, 1<<16), bufio.NewWriterSize(conn, 1<<16)}
}

// startForTest starts cmd and kills it when the test ends. On Linux it also dies if the test process is killed.
func startForTest(tb testing.TB, cmd *exec.Cmd) {
	tb.Helper()
	cmd.SysProcAttr = childAttr()
	started := make(chan error)
	ended := make(chan struct{})
	tb.Cleanup(func() { close(ended) })
	go func() {
		// With Pdeathsig, the kernel kills the child when the thread that started it exits. Go ends a thread if a
		// goroutine that is locked to it exits. Occupy this thread until the test ends, so that no other goroutine can
		// lock it and end it early.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		<-ended
	}()
	err := <-started
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		cmd.Process.Kill()
		_ = cmd.Wait() // reports the signal
	})
}

// waitReady reads the server's log until the server accepts connections, and then discards the rest of the log.
func waitReady(tb testing.TB, log io.Reader) {
	tb.Helper()
	var seen strings.Builder
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		seen.WriteString(lines.Text() + "\n")
		if strings.Contains(lines.Text(), "eady to accept connections") {
			go io.Copy(io.Discard, log) //nolint:errcheck // ends when the server exits
			return
		}
	}
	tb.Fatalf("redis-server did not start:\n%s", seen.String())
}

// Do runs one command and returns its reply, which may be an error reply.
func (s *Server) Do(args ...string) Reply {
	s.tb.Helper()
	s.Send(args...)
	return s.Receive()
}

// Send queues a command, to be sent with the next Receive. Do not queue an unbounded number of commands: the server
// stops reading when its replies are not read.
func (s *Server) Send(args ...string) {
	fmt.Fprintf(s.out, "*%d\r\n", len(args))
	for _, arg := range args {
		fmt.Fprintf(s.out, "$%d\r\n%s\r\n", len(arg), arg)
	}
}

// Receive returns the next reply in the order of the commands sent.
func (s *Server) Receive() Reply {
	s.tb.Helper()
	if err := s.out.Flush(); err != nil {
		s.tb.Fatal(err)
	}
	reply, err := s.read()
	if err != nil {
		s.tb.Fatalf("reading redis-server's reply: %v", err)
	}
	return reply
}

func (s *Server) read() (Reply, error) {
	line, err := s.in.ReadString('\n')
	if err != nil {
		return Reply{}, err
	}
	reply := Reply{Kind: line[0], Text: strings.TrimSuffix(line[1:], "\r\n")}
	if reply.Kind != '$' && reply.Kind != '*' {
		return reply, nil
	}
	n, err := strconv.Atoi(reply.Text)
	if err != nil {
		return Reply{}, err
	}
	reply.Text = ""
	if n < 0 {
		reply.Null = true
		return reply, nil
	}
	if reply.Kind == '$' {
		text := make([]byte, n+2)
		_, err := io.ReadFull(s.in, text)
		reply.Text = string(text[:n])
		return reply, err
	}
	for range n {
		elem, err := s.read()
		if err != nil {
			return Reply{}, err
		}
		reply.Elems = append(reply.Elems, elem)
	}
	return reply, nil
}

// Command returns an exec.Cmd for a Redis tool such as redis-check-aof, with a timeout of one minute. If the tool is
// not installed, Command calls [Missing].
func Command(tb testing.TB, program string, args ...string) *exec.Cmd {
	tb.Helper()
	path := Need(tb, Redis7, program)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	tb.Cleanup(cancel)
	return exec.CommandContext(ctx, path, args...)
}
