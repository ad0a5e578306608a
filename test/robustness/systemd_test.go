package robustness

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"vermilion/test/oracle"
)

// systemd is a fake notification socket that records a service's sd_notify messages.
type systemd struct {
	conn  *net.UnixConn
	mu    sync.Mutex
	heard []string
}

func newSystemd(t *testing.T) *systemd {
	t.Helper()
	dir, err := os.MkdirTemp("", "sd") // short enough for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "n"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	d := &systemd{conn: conn}
	go func() {
		for buf := make([]byte, 4096); ; {
			n, err := conn.Read(buf)
			if err != nil {
				return
			}
			d.mu.Lock()
			d.heard = append(d.heard, string(buf[:n]))
			d.mu.Unlock()
		}
	}()
	return d
}

func (d *systemd) messages() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.heard)
}

// await waits for a message that contains text.
func (d *systemd) await(t *testing.T, text string) {
	t.Helper()
	oracle.Eventually(t, "the message "+text, func() bool { return strings.Contains(strings.Join(d.messages(), ""), text) })
}

// TestSystemd runs lifecycle scenarios and compares the notifications that both servers send to systemd.
func TestSystemd(t *testing.T) {
	for name, scenario := range map[string]struct {
		args []string
		play func(t *testing.T, d *systemd, s *oracle.Server)
	}{
		"end": {nil, func(*testing.T, *systemd, *oracle.Server) {}},
		"end with a snapshot": {[]string{"--save", "3600 1"}, func(t *testing.T, _ *systemd, s *oracle.Server) {
			s.Client(t).Must(t, "SET", "a", "b")
		}},
		"end that fails": {[]string{"--save", "3600 1", "--dbfilename", "d"}, func(t *testing.T, d *systemd, s *oracle.Server) {
			if err := os.Mkdir(filepath.Join(s.Dir, "d"), 0o700); err != nil {
				t.Fatal(err)
			}
			if r, err := s.Client(t).Do("SHUTDOWN"); err != nil || !r.IsError() {
				t.Errorf("SHUTDOWN: %v, %v", r, err)
			}
			d.await(t, "can't exit")
			if err := os.Remove(filepath.Join(s.Dir, "d")); err != nil {
				t.Fatal(err)
			}
		}},
		"replica": {[]string{"--replicaof", "127.0.0.1 1"}, func(t *testing.T, d *systemd, s *oracle.Server) {
			master := oracle.Start(t, oracle.Real(t), oracle.Options{TCP: true, Args: []string{"--repl-diskless-sync-delay", "0"}})
			host, port, _ := net.SplitHostPort(master.Addr)
			s.Client(t).Must(t, "REPLICAOF", host, port)
			d.await(t, "Finished with success")
			master.Client(t).Must(t, "CLIENT", "KILL", "TYPE", "replica")
			d.await(t, "Partial Resynchronization accepted")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var heard [2]string
			for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
				d := newSystemd(t)
				s, err := oracle.Launch(bin, t.TempDir(), oracle.Options{
					Args: append([]string{"--supervised", "systemd"}, scenario.args...),
					Env:  []string{"NOTIFY_SOCKET=" + d.conn.LocalAddr().String()},
				})
				if err != nil {
					t.Fatal(err)
				}
				d.await(t, "READY=1")
				scenario.play(t, d, s)
				if err := s.Stop(); err != nil {
					t.Error(err)
				}
				// Send an end marker, which is queued after all messages from the process.
				last, err := net.DialUnix("unixgram", nil, d.conn.LocalAddr().(*net.UnixAddr))
				if err == nil {
					_, err = last.Write([]byte("end"))
					last.Close()
				}
				if err != nil {
					t.Fatal(err)
				}
				d.await(t, "end")
				heard[i] = strings.Join(d.messages(), "")
			}
			if heard[0] != heard[1] {
				t.Errorf("ours:\n%s\nreal:\n%s", heard[0], heard[1])
			}
		})
	}
}
