//go:build unix

package lifecycle

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// startTransfer starts a master, and asks it for an RDB file that is far larger than the buffers of a socket. It
// returns when the master has announced the size of the file.
func startTransfer(t *testing.T) (master *oracle.Server, link io.Reader, size int64) {
	t.Helper()
	master = oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{
		"--repl-diskless-sync", "no", "--rdbcompression", "no", "--repl-ping-replica-period", "3600",
	}})
	master.Client(t).Must(t, "DEBUG", "POPULATE", "80", "key", "100000")
	replica := master.Client(t)
	if err := replica.Send("SYNC"); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(replica.Conn)
	for size == 0 {
		line, err := in.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Sscanf(line, "$%d", &size) // empty lines come first
	}
	return master, in, size
}

func TestSaveDuringTransfer(t *testing.T) {
	master, link, size := startTransfer(t)
	want, err := os.ReadFile(filepath.Join(master.Dir, "dump.rdb"))
	if err != nil {
		t.Fatal(err)
	}
	c := master.Client(t)
	c.Must(t, "SAVE")
	c.Must(t, "SAVE") // gives the server time to dispose of the file
	got := make([]byte, size)
	done := make(chan error, 1)
	go func() {
		_, err := io.ReadFull(link, got)
		done <- err
	}()
	oracle.Eventually(t, "the master has sent the file", func() bool {
		return strings.Contains(master.Log.String(), "succeeded")
	})
	c.Must(t, "CLIENT", "KILL", "TYPE", "replica")
	if err := <-done; err != nil || !bytes.Equal(got, want) {
		t.Errorf("the replica has not received the file as it was saved: %v", err)
	}
}

func TestTransferOfTruncatedFileFails(t *testing.T) {
	master, link, size := startTransfer(t)
	if err := os.Truncate(filepath.Join(master.Dir, "dump.rdb"), size/2); err != nil {
		t.Fatal(err)
	}
	go io.Copy(io.Discard, link) // ends with the connection
	c := master.Client(t)
	oracle.Eventually(t, "the master drops the replica", func() bool {
		if strings.Contains(master.Log.String(), "succeeded") {
			t.Fatal("the master reports success")
		}
		return c.Info(t, "connected_slaves") == "0"
	})
}
