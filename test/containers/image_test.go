//go:build unix

package containers

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startService starts the image as the service "redis" with the given lines of YAML. The project's directory has the
// named files, which belong to root, and the project has a volume "data".
func startService(t *testing.T, settings string, files map[string]string) *project {
	t.Helper()
	needDocker(t)
	t.Parallel()
	dir := t.TempDir()
	text := "volumes: {data: {}}\nservices:\n  redis:\n    image: " + release + "\n"
	for line := range strings.Lines(settings) {
		text += "    " + strings.TrimSpace(line) + "\n"
	}
	writeFile(t, dir, "compose.yaml", text)
	for name, text := range files {
		writeFile(t, dir, name, text)
	}
	p := newProject(t, dir)
	p.up()
	return p
}

// cli sends a command to the service "redis" from another container, as soon as the server has loaded its data.
func (p *project) cli(args string) string {
	p.t.Helper()
	return p.client(`for i in $(seq 600); do
			redis-cli -h redis ping 2>&1 | grep -q 'refused\|LOADING' || break
			sleep 0.2
		done
		redis-cli -h redis --no-auth-warning ` + args)
}

// A setting is a way in which Compose files use the official images of Redis and Valkey.
type setting struct {
	name, yaml string
	files      map[string]string
	login      string // options of redis-cli
	ids        string // of the server's user and groups
	parameter  string // the name and the value of a parameter that the setting changes
}

const redisIDs, rootIDs = "999 999", "0 0"

var settings = []setting{
	{name: "defaults", ids: redisIDs},
	{name: "command line", yaml: "command: redis-server --appendonly yes", ids: redisIDs, parameter: "appendonly yes"},
	{name: "options alone", yaml: "command: --maxmemory-policy allkeys-lru", ids: redisIDs,
		parameter: "maxmemory-policy allkeys-lru"},
	{name: "shell", ids: rootIDs, login: "-a secret", parameter: "requirepass secret", yaml: `
		command: ["sh", "-c", "redis-server --requirepass \"$$PASSWORD\""]
		environment: {PASSWORD: secret}`},
	{name: "REDIS_PASSWORD", ids: redisIDs, login: "-a secret", parameter: "requirepass secret",
		yaml: "environment: {REDIS_PASSWORD: secret}"},
	{name: "REDIS_ARGS", ids: redisIDs, login: "-a secret", parameter: "requirepass secret",
		yaml: `environment: {REDIS_ARGS: "--requirepass secret --appendonly yes"}`},
	{name: "shell without a password", ids: rootIDs, yaml: `command: /bin/sh -c "mkdir -p /data/x && redis-server"`},
	{name: "shell that calls the entry point", ids: redisIDs, yaml: `
		command: sh -c "exec docker-entrypoint.sh redis-server"
		volumes: ["./new:/data"]`},
	{name: "health check as a string", ids: redisIDs, yaml: `
		healthcheck: {test: "redis-cli ping | grep PONG || exit 1", interval: 1s, start_period: 3m}`},
	{name: "new bind mount", yaml: `volumes: ["./new:/data"]`, ids: redisIDs},
	{name: "files of root", yaml: `volumes: ["./old:/data"]`, ids: redisIDs,
		files: map[string]string{"old/appendonlydir/file": ""}},
	{name: "configuration file", ids: redisIDs, parameter: "hz 20", files: map[string]string{"redis.conf": "hz 20"},
		yaml: `command: /usr/local/etc/redis/redis.conf
		volumes: ["./redis.conf:/usr/local/etc/redis/redis.conf:ro"]`},
	{name: "fixed user and read-only root", ids: "1234 5678", yaml: `
		user: "1234:5678"
		read_only: true
		cap_drop: [ALL]
		volumes: ["data:/data"]`},
	{name: "few capabilities", ids: redisIDs, yaml: `
		command: valkey-server --save 30 1
		cap_drop: [ALL]
		cap_add: [SETGID, SETUID, DAC_OVERRIDE]
		volumes: ["data:/data"]`},
	{name: "no capabilities", yaml: "cap_drop: [ALL]", ids: rootIDs},
	{name: "Valkey's names", ids: redisIDs, parameter: "hz 20", yaml: `
		command: valkey-server
		environment: {VALKEY_EXTRA_FLAGS: "--bind * --hz 20"}
		healthcheck: {test: [CMD-SHELL, "[ $$(valkey-cli ping) = PONG ]"], interval: 1s, start_period: 3m}`},
	{name: "local group", ids: redisIDs, login: "-a secret", yaml: `
		command: --local-group --dir /data --requirepass secret
		healthcheck: {test: "redis-cli -a secret dbsize | grep '^[0-9]'", interval: 1s, start_period: 3m}`},
	{name: "working directory", ids: redisIDs, parameter: "dir /var/lib/redis", yaml: `
		command: --appendonly yes
		working_dir: /var/lib/redis
		volumes: ["./new:/var/lib/redis"]`},
	{name: "full path and a private file", ids: rootIDs, parameter: "hz 20", yaml: `
		command: sh -c "umask 77; touch /a.conf; exec docker-entrypoint.sh /usr/local/bin/redis-server /a.conf"
		environment: {VALKEY_EXTRA_FLAGS: "--hz 20"}`},
	{name: "socket volume", ids: redisIDs, yaml: `
		command: --unixsocket /var/run/redis/redis.sock
		volumes: ["data:/data", "data:/run/redis"]`},
	{name: "standard directories", ids: rootIDs, yaml: `
		command: sh -c "touch /usr/local/etc/redis.conf && exec redis-server --dir /var/lib --logfile /var/log/redis"`},
	{name: "users of the host", ids: "105 110", yaml: `volumes: ["./passwd:/etc/passwd:ro"]`, files: map[string]string{
		"passwd": "root:x:0:0::/root:/bin/bash\nredis:x:105:110::/var/lib/redis:/usr/sbin/nologin\n"}},
	{name: "SKIP_DROP_PRIVS", yaml: "environment: {SKIP_DROP_PRIVS: 1}", ids: rootIDs},
}

// With each setting, another container can write, and the data survives "docker compose stop".
func TestSettings(t *testing.T) {
	for _, s := range settings {
		t.Run(s.name, func(t *testing.T) {
			p := startService(t, s.yaml, s.files)
			if got := p.cli(s.login + " set key value"); got != "OK" {
				t.Fatalf("SET: %s", got)
			}
			ids := p.exec("redis", `echo $(awk '/^[UG]id:/ { print $2 }' /proc/1/status)`)
			if ids != s.ids {
				t.Errorf("the server runs with the IDs %s, want %s", ids, s.ids)
			}
			if name, value, ok := strings.Cut(s.parameter, " "); ok {
				if got := p.cli(s.login + " config get " + name); got != name+"\n"+value {
					t.Errorf("CONFIG GET returns %q, want %s", got, s.parameter)
				}
			}
			p.compose("stop", "--timeout=120")
			if status := docker(t, "inspect", "--format={{.State.ExitCode}}", p.container("redis")); status != "0" {
				t.Errorf("the exit status is %s", status)
			}
			p.up()
			if got := p.cli(s.login + " get key"); got != "value" {
				t.Errorf("GET after a restart: %q", got)
			}
		})
	}
}

func TestExplicitProtectedMode(t *testing.T) {
	p := startService(t, "command: --protected-mode yes", nil)
	p.awaitLog("redis", "Ready to accept")
	if got := p.client("redis-cli -h redis ping 2>&1 || true"); !strings.Contains(got, "DENIED") {
		t.Errorf("PING: %s", got)
	}
}

// Sentinel can rewrite a mounted file that does not belong to the user redis.
func TestSentinel(t *testing.T) {
	for name, command := range map[string]string{
		"Redis":  "redis-sentinel /etc/redis/sentinel.conf",
		"Valkey": "valkey-sentinel /etc/redis/sentinel.conf",
		"option": "redis-server /etc/redis/sentinel.conf --sentinel",
	} {
		t.Run(name, func(t *testing.T) {
			p := startService(t, "command: "+command+"\nvolumes: ['./state:/etc/redis']",
				map[string]string{"state/sentinel.conf": "port 6379\n"})
			if got := p.cli("sentinel flushconfig"); got != "OK" {
				t.Errorf("SENTINEL FLUSHCONFIG: %s", got)
			}
		})
	}
}

func TestTimeZone(t *testing.T) {
	needDocker(t)
	zone, err := time.LoadLocation("Asia/Tokyo")
	if err != nil {
		t.Fatal(err)
	}
	before := time.Now().Truncate(time.Second)
	p := startService(t, "environment: {TZ: Asia/Tokyo}", nil)
	p.awaitLog("redis", "Ready to accept")
	const layout = "02 Jan 2006 15:04:05"
	_, line, _ := strings.Cut(docker(t, "logs", p.container("redis")), " ")
	logged, err := time.ParseInLocation(layout, line[:len(layout)], zone)
	if err != nil || logged.Before(before) || logged.After(time.Now()) {
		t.Errorf("the log starts at %v (%v), but the test at %v", logged, err, before.In(zone))
	}
	if got := p.exec("redis", "date +%z"); got != "+0900" {
		t.Errorf("date has the offset %s", got)
	}
}

// A server whose /data cannot be taken over starts, and says so.
func TestUnwritableData(t *testing.T) {
	for name, setting := range map[string]string{
		"fixed user":     "user: '1234'",
		"no CHOWN":       "cap_drop: [CHOWN]",
		"SKIP_FIX_PERMS": "environment: {SKIP_FIX_PERMS: 1}",
	} {
		t.Run(name, func(t *testing.T) {
			p := startService(t, setting+"\nvolumes: ['./new:/data']", nil)
			p.awaitLog("redis", "Can't create files in the directory /data: Permission denied")
			if got := p.cli("ping"); got != "PONG" {
				t.Errorf("PING: %s", got)
			}
		})
	}
}

func TestOnlyWorkingDirectoryIsTakenOver(t *testing.T) {
	p := startService(t, `command: sh -c "ln -s /other /other/file /data && exec docker-entrypoint.sh redis-server"
		volumes: ["./data:/data", "./other:/other"]`, map[string]string{"data/dir/file": "", "other/file": ""})
	p.awaitLog("redis", "Ready to accept")
	for name, want := range map[string]uint32{"data": 999, "data/dir/file": 999, "other": 0, "other/file": 0} {
		info, err := os.Stat(filepath.Join(p.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Sys().(*syscall.Stat_t).Uid; got != want {
			t.Errorf("%s belongs to %d, want %d", name, got, want)
		}
	}
}

func TestSystemIsNotTakenOver(t *testing.T) {
	needDocker(t)
	const script = `for dir in / /bin /etc /run /tmp /usr /usr/local /usr/local/bin /var; do
			cd $dir && docker-entrypoint.sh redis-server --version >/dev/null
		done
		find / -xdev -user redis ! -path /data`
	if changed := docker(t, "run", "--rm", release, "sh", "-ec", script); changed != "" {
		t.Errorf("these files belong to the user redis:\n%s", changed)
	}
}

// The links to BusyBox are made from a list, without running it.
func TestLinks(t *testing.T) {
	needDocker(t)
	const script = `for link in /usr/bin/*; do busybox --list | grep -qxF "${link##*/}" || echo "$link"; done
		for link in /usr/local/bin/*; do [ -x "$link" ] || echo "$link"; done`
	if broken := docker(t, "run", "--rm", release, "sh", "-c", script); broken != "" {
		t.Errorf("these links lead to no program:\n%s", broken)
	}
}
