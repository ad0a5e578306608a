package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// installServers runs test/install-servers against an archive that has this version of Redis, and without conda-forge.
func installServers(t *testing.T, dir, version string) (output string) {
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
		"dpkg": `mkdir -p "$3/usr/bin" && cd "$3" && touch libc.so.6
			echo '#!/bin/sh
			case "$*" in *bin/valkey-*) echo "Valkey v=9.1.2 sha=0" ;; *) echo "Redis v=` + version + ` sha=0" ;; esac
			' >ld-linux-a.so.2 && chmod +x ld-linux-a.so.2`,
	})
	t.Setenv("VERMILION_SERVERS", dir)
	text, err := exec.Command(oracletest.Program(t, "bash"), "../install-servers").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return string(text)
}

func wantFiles(t *testing.T, dir string, exists map[string]bool) {
	t.Helper()
	for name, want := range exists {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s exists: %t, want %t", name, err == nil, want)
		}
	}
}

func TestInstallServersKeepsWhatItHas(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "root", "notes"), "")
	installServers(t, dir+"/", "8.0.2")
	installServers(t, dir+"/", "8.2.1")
	wantFiles(t, dir, map[string]bool{"root/notes": true, "redis8/redis-cli": true, "valkey9/redis-server": true})
}

func TestInstallServersTakesOnlyPinnedVersions(t *testing.T) {
	dir := t.TempDir()
	wantOutput(t, installServers(t, dir, "8.0.21"),
		"no redis 8.0.2 from debian", "another version: Redis v=8.0.21", "no redis 8.8.0 from conda")
	wantFiles(t, dir, map[string]bool{"redis8": false, "redis88": false, "valkey9/redis-server": true})
}
