//go:build linux

package install

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/test/oracle"
)

// typicalConfig is the configuration under test. Later directives override earlier ones, so timeout is 13. After the
// dir directive, relative include paths are resolved against that directory. The save rules precede the includes,
// because after an include Redis lets each save rule replace the earlier ones.
var typicalConfig = map[string]string{
	"redis.conf": `# What an operator sets on the first day.
port PORT
timeout 11
maxclients 32
save 900 1
save 300 10
include ../conf.d/10-*.conf
timeout 13
dir ../data
logfile "redis-test.log"
dbfilename dump_test.rdb
pidfile redis-test.pid
include ../conf.d/secret.conf
`,
	"conf.d/10-clients.conf": "maxclients 5\ntimeout 12\n",
	"conf.d/10-hz.conf":      "hz 20\n",
	"conf.d/secret.conf":     "requirepass redis\n",
}

func TestConfigureAndStart(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		p := install(t, bin, typicalConfig).start(t, "", "../redis.conf")
		p.checkTitle(t, "./redis-server *:"+p.port)
		p.checkStartLog(t)
		p.checkFiles(t)
		p.checkPassword(t)
		p.checkConfig(t, map[string]string{
			"port": p.port, "timeout": "13", "maxclients": "5", "hz": "20", "save": "900 1 300 10",
			"dir": p.path("data"), "logfile": "redis-test.log", "dbfilename": "dump_test.rdb", "requirepass": "redis",
		}, withPassword...)
		info := p.cli(t, "", append(withPassword, "info", "server")...)
		for _, want := range []string{"config_file:" + p.path("redis.conf"), "tcp_port:" + p.port} {
			if !strings.Contains(info, "\n"+want+"\r\n") {
				t.Errorf("INFO lacks %s:\n%s", want, info)
			}
		}
	})
}

// checkTitle checks the process title that ps shows.
func (p *process) checkTitle(t *testing.T, want string) {
	t.Helper()
	for file, want := range map[string]string{"cmdline": want, "comm": "redis-server"} {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.cmd.Process.Pid, file))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimRight(string(text), "\x00\n"); got != want {
			t.Errorf("the process's %s is %q, want %q", file, got, want)
		}
	}
}

// logLine is PID:ROLE DD Mon YYYY hh:mm:ss.mmm LEVEL text.
var logLine = regexp.MustCompile(`^(\d+):([XCSM]) (\d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3}) ([-.*#]) (.+)$`)

// checkStartLog checks the format of each log line, and that the startup messages appear in order. Some messages have a
// higher level in Redis 7.0.
func (p *process) checkStartLog(t *testing.T) {
	t.Helper()
	pid := strconv.Itoa(p.cmd.Process.Pid)
	want := []string{
		`^C [#*] oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo$`,
		`^C [#*] Redis version=(7\.0\.\d+|` + regexp.QuoteMeta(config.RedisVersion) + `), bits=(32|64), commit=[0-9a-f]{8}, modified=[01], pid=` + pid + `, just started$`,
		`^C [#*] Configuration loaded$`,
		`^M \* Running mode=standalone, port=` + p.port + `\.$`,
		`^M [#*] Server initialized$`,
		`^M \* Ready to accept connections$`,
	}
	for line := range strings.Lines(p.log(t)) {
		m := logLine.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
		if m == nil || m[1] != pid {
			t.Errorf("no line of process %s's log: %q", pid, line)
			continue
		}
		if _, err := time.Parse("02 Jan 2006 15:04:05.000", m[3]); err != nil {
			t.Errorf("%q: %v", line, err)
		}
		if len(want) > 0 && regexp.MustCompile(want[0]).MatchString(m[2]+" "+m[4]+" "+m[5]) {
			want = want[1:]
		}
	}
	if len(want) > 0 {
		t.Errorf("the log lacks %s, or has it too early:\n%s", want[0], p.log(t))
	}
}

// checkFiles checks that the server has written only its log, its PID file and, in the case of ours, the files of the
// journal, all in dir.
func (p *process) checkFiles(t *testing.T) {
	t.Helper()
	for dir, want := range map[string]string{"src": "redis-server", "data": "redis-test.log redis-test.pid"} {
		files, err := filepath.Glob(p.path(dir) + "/*")
		if err != nil {
			t.Fatal(err)
		}
		files = slices.DeleteFunc(files, func(path string) bool {
			suffix := strings.TrimPrefix(path, p.path("data/dump_test.rdb"))
			return slices.Contains([]string{".journal.1", ".journal.1.ring", ".state"}, suffix)
		})
		for i := range files {
			files[i] = filepath.Base(files[i])
		}
		if got := strings.Join(files, " "); got != want {
			t.Errorf("%s holds %q, want %q", dir, got, want)
		}
	}
	text, err := os.ReadFile(p.path("data/redis-test.pid"))
	if want := fmt.Sprintln(p.cmd.Process.Pid); err != nil || string(text) != want {
		t.Errorf("the pid file holds %q (%v), want %q", text, err, want)
	}
}

// checkPassword checks authentication on a server whose password is "redis".
func (p *process) checkPassword(t *testing.T) {
	t.Helper()
	const noauth = "NOAUTH Authentication required.\n"
	p.wantCLI(t, noauth+"\n", "", "get", "greeting")
	p.wantCLI(t, "(error) "+noauth, "", "--no-raw", "get", "greeting")
	p.wantCLI(t, "(error) "+noauth+
		"(error) WRONGPASS invalid username-password pair or user is disabled.\n"+
		"(error) "+noauth+"OK\nOK\n\"hello\"\n",
		"ping\nauth wrong\nping\nauth redis\nset greeting hello\nget greeting\n", "--no-raw")
	p.wantCLI(t, "hello\n", "", append(withPassword, "get", "greeting")...)
	p.wantCLI(t, "OK\nhello\n", "auth default redis\nget greeting\n")
}

// checkConfig checks parameter values through redis-cli, which is run with the given options.
func (p *process) checkConfig(t *testing.T, want map[string]string, options ...string) {
	t.Helper()
	for name, value := range want {
		p.wantCLI(t, name+"\n"+value+"\n", "", append(options, "config", "get", name)...)
	}
}

// The file is read first, then standard input if "-" comes last, then the options.
func TestOptionsWinOverFile(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		i := install(t, bin, map[string]string{"redis.conf": `port 1
dir ../data
logfile redis-test.log
databases 3
timeout 3
tcp-keepalive 3
`})
		p := i.start(t, "timeout 44\ntcp-keepalive 44\n",
			"../redis.conf", "--port", i.port, "--tcp-keepalive", "55", "--maxmemory", "100mb", "--save", "60", "1000", "-")
		p.checkConfig(t, map[string]string{"port": i.port, "databases": "3", "timeout": "44", "tcp-keepalive": "55",
			"maxmemory": "104857600", "save": "60 1000"})
		p.checkTitle(t, "./redis-server *:"+i.port)
		p.signal(t, sigterm)
		p.end(t, 0)
		// This message is logged before the log file has been configured.
		if m := logLine.FindStringSubmatch(strings.TrimSuffix(p.out.String(), "\n")); m == nil || m[5] != "Reading config from stdin" {
			t.Errorf("standard output has %q", &p.out)
		}
	})
}

// Standard input alone can be the configuration.
func TestConfigurationFromStandardInput(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		i := install(t, bin, nil)
		p := i.start(t, "port "+i.port+"\ndir ../data\nlogfile redis-test.log\ntimeout 44\n", "-")
		p.checkConfig(t, map[string]string{"port": i.port, "timeout": "44"})
	})
}

func TestMaxclients(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		p := install(t, bin, map[string]string{"redis.conf": smallest + "maxclients 4\n"}).start(t, "", "../redis.conf")
		var clients []*oracle.Client
		for range 4 {
			c := p.dial(t)
			c.Must(t, "PING")
			clients = append(clients, c)
		}
		refused := p.dial(t)
		if r, err := refused.Read(); err != nil || string(r.Raw) != "-ERR max number of clients reached\r\n" {
			t.Errorf("one client too many reads %s, %v", r, err)
		}
		if r, err := refused.Read(); err == nil {
			t.Errorf("the connection of one client too many stays open: %s", r)
		}
		if stats := string(clients[1].Must(t, "INFO", "stats").Text); !strings.Contains(stats, "\nrejected_connections:1\r\n") {
			t.Errorf("INFO does not count the refused client:\n%s", stats)
		}
		// A disconnected client frees its slot, once the server has noticed the disconnection.
		clients[0].Close()
		poll, limit := time.NewTicker(5*time.Millisecond), time.NewTimer(waitTimeout)
		defer poll.Stop()
		defer limit.Stop()
		for {
			if r, err := p.dial(t).Do("PING"); err == nil && !r.IsError() {
				return
			}
			select {
			case <-poll.C:
			case <-limit.C:
				t.Fatalf("after %v the place of a client that left is still taken", waitTimeout)
			}
		}
	})
}

// A server warns about exactly those kernel settings that are problematic.
func TestSystemWarnings(t *testing.T) {
	somaxconn := readNumber(t, "/proc/sys/net/core/somaxconn")
	hugepages, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil {
		t.Logf("no transparent huge pages: %v", err)
	}
	for _, tooMany := range []int{0, 1} {
		backlog := somaxconn + tooMany
		bad := []struct {
			sign string // in lower case
			true bool
		}{
			{"/proc/sys/net/core/somaxconn", tooMany > 0},
			// Vermilion never forks, so this setting does not affect it.
			{"does not require authentication", true},
			{"overcommit", readNumber(t, "/proc/sys/vm/overcommit_memory") != 1},
			{"transparent huge", strings.Contains(string(hugepages), "[always]")},
		}
		t.Run(fmt.Sprintf("backlog %d above somaxconn", tooMany), func(t *testing.T) {
			onBoth(t, func(t *testing.T, bin oracle.Binary) {
				conf := fmt.Sprintf(smallest+"tcp-backlog %d\n", backlog)
				p := install(t, bin, map[string]string{"redis.conf": conf}).start(t, "", "../redis.conf")
				want := fmt.Sprintf("# WARNING: The TCP backlog setting of %d cannot be enforced because "+
					"/proc/sys/net/core/somaxconn is set to the lower value of %d.\n", backlog, somaxconn)
				if strings.Contains(p.log(t), want) != (tooMany > 0) {
					t.Errorf("with tcp-backlog %d and somaxconn %d the log is\n%s", backlog, somaxconn, p.log(t))
				}
			lines:
				for line := range strings.Lines(p.log(t)) {
					if !strings.Contains(line, "# WARNING") {
						continue
					}
					for _, b := range bad {
						if b.true && strings.Contains(strings.ToLower(line), b.sign) {
							continue lines
						}
					}
					t.Errorf("nothing is wrong that could be the reason for %q", line)
				}
			})
		})
	}
}

func readNumber(t *testing.T, file string) int {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// With an invalid configuration, the server prints the offending line, exits with code 1, and never opens the port.
func TestWrongConfiguration(t *testing.T) {
	for _, c := range []struct {
		name  string
		files map[string]string
		stdin string
		args  []string
		want  string // expected output after the header line, whose version may vary
	}{
		{
			name:  "in the file",
			files: map[string]string{"redis.conf": "port PORT\n# a comment\nmaxclients many\n"},
			args:  []string{"../redis.conf"},
			want:  "Reading the configuration file, at line 3\n>>> 'maxclients many'\nargument couldn't be parsed into an integer\n",
		},
		{
			name:  "in an included file",
			files: map[string]string{"redis.conf": "port PORT\n\n\ninclude ../conf.d/a.conf\n", "conf.d/a.conf": "requirepas redis\n"},
			args:  []string{"../redis.conf"},
			want:  "Reading the configuration file, at line 1\n>>> 'requirepas redis'\nBad directive or wrong number of arguments\n",
		},
		{
			name:  "among the options",
			files: map[string]string{"redis.conf": "port PORT\n"},
			args:  []string{"../redis.conf", "--save", "900"},
			want:  ">>> 'save \"900\"'\nInvalid save parameters\n",
		},
		{
			name:  "on standard input",
			stdin: "hz 20\nappendonly perhaps\n",
			args:  []string{"--port", "PORT", "-"},
			want:  "Reading the configuration file, at line 2\n>>> 'appendonly perhaps'\nargument must be 'yes' or 'no'\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			onBoth(t, func(t *testing.T, bin oracle.Binary) {
				i := install(t, bin, c.files)
				var args []string
				for _, arg := range c.args {
					args = append(args, strings.ReplaceAll(arg, "PORT", i.port))
				}
				i.wantRefused(t, c.stdin, args,
					`(?:^|\n)\n\*\*\* FATAL CONFIG FILE ERROR \(Redis (7\.0\.\d+|`+regexp.QuoteMeta(config.RedisVersion)+`)\) \*\*\*\n`+
						`(?:Reading .*\n)?`+regexp.QuoteMeta(c.want)+
						`(?:That is line 1 of \.\./conf\.d/a\.conf\.\n)?(?:Did you mean .*\n)?$`)
			})
		})
	}
	t.Run("no file", func(t *testing.T) {
		onBoth(t, func(t *testing.T, bin oracle.Binary) {
			i := install(t, bin, nil)
			i.wantRefused(t, "", []string{"../redis.conf"},
				`# Fatal error, can't open config file '`+regexp.QuoteMeta(i.path("redis.conf"))+`': No such file or directory\n$`)
		})
	})
}

// wantRefused starts a server that must exit with code 1 and print output of the given form.
func (i *installation) wantRefused(t *testing.T, stdin string, args []string, form string) {
	t.Helper()
	bin := oracle.Binary{Name: "redis-server", Path: i.path("src/redis-server")}
	exit, out, err := oracle.RunToEnd(bin, i.path("src"), stdin, args...)
	if err != nil {
		t.Fatal(err)
	}
	if exit != 1 || !regexp.MustCompile(form).MatchString(out) {
		t.Errorf("exit code %d, want 1; the output is\n%s\nwant %s", exit, out, form)
	}
	if conn, err := net.Dial("tcp", "127.0.0.1:"+i.port); err == nil {
		conn.Close()
		t.Errorf("somebody listens on port %s", i.port)
	}
}
