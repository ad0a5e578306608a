package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"testing"
	"time"
)

func TestCancelEndsDescendants(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	j := &job{ctx: ctx}
	// The grandchild ignores both signals, and holds the pipe open for as long as it lives.
	const script = `sh -c 'trap "" INT TERM; echo started; exec sleep 300' & wait`
	cmd := j.process(command{args: []string{"sh", "-c", script}})
	cmd.Stdout = w
	go func() {
		j.wait(cmd)
		w.Close()
	}()
	r.SetReadDeadline(time.Now().Add(time.Minute))
	output := bufio.NewReader(r)
	_, err = output.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	_, err = io.ReadAll(output)
	if err != nil {
		t.Errorf("the grandchild is still running: %v", err)
	}
}
