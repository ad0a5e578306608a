//go:build linux

package install

import (
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

const (
	sigterm = syscall.SIGTERM
	sigint  = syscall.SIGINT
)

// The first SIGTERM or SIGINT causes a graceful shutdown: the server saves, removes its PID file, frees the port and
// exits with code 0.
func TestSignalShutsDown(t *testing.T) {
	for name, sig := range map[string]syscall.Signal{"SIGTERM": sigterm, "SIGINT": sigint} {
		t.Run(name, func(t *testing.T) {
			onBoth(t, func(t *testing.T, bin oracle.Binary) {
				i := install(t, bin, typicalConfig)
				p := i.start(t, "", "../redis.conf")
				p.wantCLI(t, "OK\n", "", append(withPassword, "set", "greeting", "hello")...)
				p.signal(t, sig)
				p.end(t, 0)
				p.checkEndLog(t, name)
				if p.out.Len() > 0 {
					t.Errorf("unexpected output outside the log: %q", &p.out)
				}
				if _, err := os.Stat(p.path("data/redis-test.pid")); !os.IsNotExist(err) {
					t.Errorf("the pid file is left behind (%v)", err)
				}
				if conn, err := net.Dial("tcp", "127.0.0.1:"+p.port); err == nil {
					conn.Close()
					t.Error("somebody still listens on the port")
				}
				i.checkSaved(t)
			})
		})
	}
}

// checkEndLog checks that the log ends with the messages of a graceful shutdown.
func (p *process) checkEndLog(t *testing.T, signal string) {
	t.Helper()
	form := regexp.MustCompile(`(?s)\n\d+:signal-handler \(\d+\) Received ` + signal + ` scheduling shutdown\.\.\.\n` +
		`.*\d [#*] User requested shutdown\.\.\.\n` +
		`.*\d \* Removing the pid file\.\n` +
		`.*\d # Redis is now ready to exit, bye bye\.\.\.\n$`)
	if !form.MatchString(p.log(t)) {
		t.Errorf("the log does not tell of the end:\n%s", p.log(t))
	}
}

// checkSaved restarts the server and checks the data that the previous process saved.
func (i *installation) checkSaved(t *testing.T) {
	t.Helper()
	if !regexp.MustCompile(`\d \* DB saved on disk\n`).MatchString(i.log(t)) {
		t.Errorf("no final save in the log:\n%s", i.log(t))
	}
	if _, err := os.Stat(i.path("data/dump_test.rdb")); err != nil {
		t.Error(err)
	}
	p := i.start(t, "", "../redis.conf")
	if !regexp.MustCompile(`\d \* DB loaded from disk: \d+\.\d{3} seconds\n`).MatchString(p.log(t)) {
		t.Errorf("the dump is not loaded:\n%s", p.log(t))
	}
	p.wantCLI(t, "hello\n", "", append(withPassword, "get", "greeting")...)
}

// A second SIGINT terminates a busy server immediately.
func TestSecondInterrupt(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		p := install(t, bin, map[string]string{"redis.conf": smallest + "enable-debug-command local\n"}).
			start(t, "", "../redis.conf")
		// Pipeline many short sleeps. In Redis, a signal interrupts one sleep, but the rest of the pipeline runs before
		// the signal is handled. Together the sleeps exceed the test's timeout.
		batch := oracle.AppendCommand(nil, "DEBUG", "LOG", "going to sleep")
		for range 100 {
			batch = oracle.AppendCommand(batch, "DEBUG", "SLEEP", "1")
		}
		if err := p.dial(t).Write(batch); err != nil {
			t.Fatal(err)
		}
		p.waitLog(t, "# DEBUG LOG: going to sleep\n", 1)
		p.signal(t, sigint)
		p.waitLog(t, "Received SIGINT scheduling shutdown...\n", 1)
		p.signal(t, sigint)
		p.end(t, 1)
		if log := p.log(t); !regexp.MustCompile(`\d:signal-handler \(\d+\) You insist\.\.\. exiting now\.\n$`).MatchString(log) {
			t.Errorf("the log is\n%s", log)
		}
		if strings.Contains(p.log(t), "bye bye") {
			t.Errorf("the end was an orderly one:\n%s", p.log(t))
		}
	})
}
