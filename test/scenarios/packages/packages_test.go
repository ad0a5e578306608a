//go:build linux

package packages

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"vermilion/internal/base/version"
)

const (
	debians = "redis-server redis-sentinel redis-tools"

	installOurs    = "apt-get install -y /packages/*.deb"
	installDebians = "apt-get install -y --no-install-recommends " + debians
)

// The package takes over the data, configuration and service state of Debian's Redis, and reinstalling Debian's Redis
// restores them.
func TestReplacesDebianRedis(t *testing.T) {
	m := boot(t)
	m.run(t, installDebians)
	m.run(t, "echo maxmemory 123mb >>/etc/redis/redis.conf; systemctl restart redis-server; redis-cli set city Rome")
	configuration := m.run(t, "ls -l /etc/redis/redis.conf; sha256sum /etc/redis/redis.conf")
	check := func(server string) {
		t.Helper()
		m.wantOutput(t, "Rome\nmaxmemory\n128974848", "redis-cli get city; redis-cli config get maxmemory")
		m.wantOutput(t, server, "redis-cli info server | tr -d '\\r' | sed -n s/redis_version://p")
		m.wantOutput(t, configuration, "ls -l /etc/redis/redis.conf; sha256sum /etc/redis/redis.conf")
		m.wantOutput(t, "active\nactive\nactive", "systemctl is-active redis-server redis redis-sentinel")
		m.wantOutput(t, "PONG", "redis-cli -p 26379 ping")
	}
	const ours, theirs = version.Redis, "7.0.15"
	check(theirs)

	m.run(t, installOurs)
	check(ours)
	m.run(t, installOurs+" --reinstall") // equivalent to an upgrade
	check(ours)

	// The final save must use an RDB version that Debian's Redis can read.
	m.run(t, "redis-cli config set rdb-version 10")
	m.run(t, installDebians)
	check(theirs)
	m.run(t, "apt-get purge -y vermilion; systemctl restart redis-server")
	check(theirs)

	// Purging Debian's packages after they have been replaced does not delete the data.
	m.run(t, installOurs)
	m.run(t, "dpkg --purge "+debians+"; systemctl restart redis-server")
	check(ours)
	m.run(t, "apt-get purge -y vermilion")
	m.wantOutput(t, "", "ls -d /etc/redis /var/lib/redis /var/log/redis 2>/dev/null || true; getent passwd redis || true")
	m.wantOutput(t, "inactive\ninactive", "systemctl is-active redis-server redis-sentinel || true")
}

// On a machine that never had Redis, the server starts immediately, and further instances can run alongside it.
func TestServices(t *testing.T) {
	m := boot(t)
	// Removing the Debian 11 packages leaves the service masked like this.
	m.run(t, "DPKG_MAINTSCRIPT_PACKAGE=redis-server deb-systemd-helper mask redis-server.service")
	m.run(t, installOurs)
	m.wantOutput(t, "OK", "redis-cli set city Rome")
	m.wantOutput(t, "active\nenabled", "systemctl is-active redis-server; systemctl is-enabled redis-server")
	m.wantOutput(t, "inactive\ndisabled", "systemctl is-active redis-sentinel || true; systemctl is-enabled redis-sentinel || true")
	m.run(t, "systemctl restart redis-server")
	m.wantOutput(t, "Rome", "redis-cli get city")
	// The service may lower the priority of threads: field 19 of a thread's stat is its nice value.
	m.wantOutput(t, "10",
		`cut -d' ' -f19 /proc/$(systemctl show --value -p MainPID redis-server)/task/*/stat | sort -n | tail -1`)
	// The server reports the source version that it was built from.
	m.wantOutput(t, m.run(t, "dpkg-deb --field /packages/*.deb Version"),
		`redis-server --version | sed 's/ server=Vermilion .*//; `+
			`s/.* v=.* sha=[0-9a-f]\{8\}:[01] .* build=/`+version.Vermilion+`+/'`)
	m.run(t, "dpkg-deb --contents /packages/*.deb | grep /usr/share/doc/vermilion/THIRD-PARTY-NOTICES")

	m.run(t, `cd /etc/redis
		sed 's/^port .*/port 7001/; s/^dbfilename .*/dbfilename b.rdb/; s/redis-server\.log/redis-server-b.log/
			s,/run/redis/,/run/redis-b/,' redis.conf >redis-b.conf
		chown redis redis-b.conf`)
	m.run(t, "systemctl start redis-server@b redis-sentinel")
	m.wantOutput(t, "OK\nOK\nOK", `ask() { redis-cli -p 7001 "$@"; }
		ask config set maxmemory 9mb; ask config rewrite; ask save`)
	m.run(t, `test -s /var/lib/redis/b.rdb; test -s /var/log/redis/redis-server-b.log
		grep 'maxmemory 9' /etc/redis/redis-b.conf`)
	m.wantOutput(t, "PONG", "redis-cli -p 26379 ping")
	m.run(t, `systemctl start redis-console
		timeout 60 bash -c 'until : </dev/tcp/127.0.0.1/8001; do sleep 0.1; done'`)
	m.wantOutput(t, "", "systemctl show --value -p ReadWritePaths redis-console")
	m.run(t, `printf 'NODES=127.0.0.1:6379\nLISTEN=/run/redis-relay/socket\n' >>/etc/default/redis-relay
		systemctl start redis-relay
		timeout 60 sh -c 'until [ -S /run/redis-relay/socket ]; do sleep 0.1; done'`)
	m.run(t, "logrotate --force /etc/logrotate.conf")
	m.wantOutput(t, "", "systemctl list-units --failed --plain --no-legend 'redis*'")
	m.wantOutput(t, "", `cd /lib/systemd/system
		systemd-analyze verify redis-*[a-z].service 2>&1 | grep -v 'Command .man' || true`)
	m.wantOutput(t, "getrange\n--bigkeys", `bash -ec '. /usr/share/bash-completion/completions/redis-cli
		for word in getr --bigk; do
			COMP_WORDS=(redis-cli $word) COMP_CWORD=1
			_vermilion redis-cli $word
			echo $COMPREPLY
		done'`)
	m.run(t, "redis-cli config set repl-diskless-sync-delay 0")
	m.wantContinuousBackup(t)
	m.wantBackups(t)
}

// wantContinuousBackup checks that the service redis-backup works in its sandbox with the default settings.
func (m booted) wantContinuousBackup(t *testing.T) {
	m.wantOutput(t, "600 root", "stat -c '%a %U' /etc/default/redis-backup")
	m.run(t, "dpkg-deb --fsys-tarfile /packages/*.deb | tar -xO ./usr/share/man/man1/redis-backup.1.gz | zgrep recipient")
	m.run(t, `systemctl enable --now redis-backup
		timeout 60 sh -c 'until redis-cli info replication | grep "^backup0:.*online"; do sleep 0.1; done'
		redis-cli set city Oslo
		timeout 60 sh -c 'until redis-backup log /var/lib/redis-backup/repository | grep Oslo; do sleep 0.1; done'
		systemctl disable --now redis-backup
		redis-cli del city
		redis-backup restore /var/lib/redis-backup/repository --target 127.0.0.1:6379`)
	m.wantOutput(t, "Oslo", "redis-cli get city")
}

// wantBackups runs the examples for backups of one moment in docs/operations/backup.md, and checks that each restores
// the data.
func (m booted) wantBackups(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operations/backup.md")
	if err != nil {
		t.Fatal(err)
	}
	var examples []string
	_, snapshots, _ := strings.Cut(string(page), "\n## Backups of one moment\n")
	for _, part := range strings.Split(snapshots, "```sh\n")[1:] {
		example, _, _ := strings.Cut(part, "```")
		examples = append(examples, example)
	}
	fetch, save, seal, restore, restoreSealed := examples[0], examples[1], examples[2], examples[3], examples[4]
	for n, way := range [][2]string{{fetch, restore}, {save, restore}, {seal, restoreSealed}} {
		// Slow down the save, as a larger data set would, so that a backup that does not wait for it copies a stale
		// file.
		m.run(t, fmt.Sprintf("redis-cli config set rdb-key-save-delay 100000; redis-cli mset city Rome%d other %[1]d", n))
		// Imitate a reader's shell, which has sudo and continues after errors.
		const shell = "set +e; sudo() { \"$@\"; }\n"
		made := m.run(t, shell+way[0])
		m.run(t, "redis-cli set city Paris; systemctl reset-failed redis-server")
		restored := m.run(t, shell+way[1])
		if got := m.run(t, "redis-cli get city"); got != fmt.Sprint("Rome", n) {
			t.Errorf("%s after\n%s%s\n%s%s", got, way[0], made, way[1], restored)
		}
		m.run(t, `redis-cli config set appendonly yes; redis-cli config rewrite
			while redis-cli info persistence | grep -q aof_rewrite_in_progress:1; do sleep 0.1; done`)
	}
}

// The package also installs without systemd, as in most containers. Purging it leaves only the traces of dpkg and of
// adding a user.
func TestWithoutSystemd(t *testing.T) {
	const files = `find / -xdev | grep -vE '^/(tmp|proc|var/log|var/cache|var/lib/apt)/' | sort`
	script := files + " >/tmp/before\n" + installOurs + `
		start=$(sed -n s/^ExecStart=//p /lib/systemd/system/redis-server.service)
		for reply in OK Rome; do
			setpriv --reuid=redis --regid=redis --clear-groups $start &
			until redis-cli ping 2>/dev/null; do sleep 0.1; done
			[ $reply = Rome ] || redis-cli set city Rome
			[ "$(redis-cli get city)" = Rome ]
			redis-cli shutdown
			wait $!
		done
		apt-get purge -y vermilion
		` + files + ` >/tmp/after
		diff /tmp/before /tmp/after | sed 's/^/DIFF /'`
	cmd := machine(t, "--as-pid2", "/usr/bin/env", "-i")
	cmd.Args = append(append(cmd.Args, environment...), "/bin/sh", "-exc", script)
	text, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "DIFF ") {
			t.Error(line)
		}
	}
}
