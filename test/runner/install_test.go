package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// installServers runs test/install-servers against an archive that has this version of Redis.
func installServers(t *testing.T, dir, version string) (output string, err error) {
	t.Helper()
	stubPrograms(t, map[string]string{
		"cat": `case $1 in
			/etc/apt/*) echo "deb http://archive.invalid stable main" ;;
			*) command -p cat "$@" ;;
		esac`,
		"apt-get":    `case "$*" in *download*) touch a.deb ;; esac`,
		"apt-cache":  "echo redis-server",
		"micromamba": "exit 1",
		// The loader stands in for both servers.
		"dpkg": `mkdir -p "$3/usr/bin" "$3/usr/lib/python3/dist-packages/redis" && cd "$3" && touch libc.so.6
			echo '#!/bin/sh
			case "$*" in *bin/valkey-*) echo "Valkey v=9.1.0" ;; *) echo "Redis v=` + version + `" ;; esac
			' >ld-linux-a.so.2 && chmod +x ld-linux-a.so.2`,
	})
	t.Setenv("VERMILION_SERVERS", dir)
	text, err := exec.Command(oracletest.Program(t, "bash"), "../install-servers").CombinedOutput()
	return string(text), err
}

func TestInstallServersKeepsOtherFiles(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "root", "notes"), "")
	for range 2 { // the second time finds the installation
		output, err := installServers(t, dir+"/", "8.0.6")
		if err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	for _, name := range []string{"root/notes", "redis8/redis-cli", "valkey9/redis-server", "python/redis"} {
		_, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		}
	}
}

func TestInstallServersChecksVersions(t *testing.T) {
	dir := t.TempDir()
	output, err := installServers(t, dir, "8.2.1")
	if err == nil {
		t.Error("Redis 8.2 was accepted")
	}
	wantOutput(t, output, "the tests need version 8.0 of redis8, but it is: Redis v=8.2.1")
	left, _ := os.ReadDir(dir)
	if len(left) > 0 {
		t.Errorf("files left behind: %v", left)
	}
}
