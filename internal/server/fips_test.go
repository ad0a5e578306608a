package server_test

import (
	"crypto/fips140"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/certtest"
)

// TestFIPSOnlyMode checks the features that use algorithms at which Go panics under GODEBUG=fips140=only. The setting
// is read when a process starts, so the test runs itself in a child.
func TestFIPSOnlyMode(t *testing.T) {
	if !fips140.Enforced() {
		const setting = "fips140=only"
		if os.Getenv("GODEBUG") == setting {
			t.Fatal("the setting has no effect")
		}
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG="+setting)
		if output, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, output)
		}
		return
	}
	t.Run("scripts", func(t *testing.T) { servertest.Run(t, testScriptNames) })
	t.Run("digest", func(t *testing.T) { servertest.Run(t, testDigest) })
	t.Run("legacy key", func(t *testing.T) { servertest.Run(t, testLegacyKey) })
	t.Run("group", func(t *testing.T) { servertest.Run(t, testGroupLogin) })
}

func testScriptNames(t *testing.T) {
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
	c := servertest.Start(t, 1).Dial()
	c.Want(`EVAL "return 1" 0`, "1")
	c.Want(`SCRIPT LOAD "return 1"`, sha)
	c.Want("EVALSHA "+sha+" 0", "1")
	c.Want(`EVAL "return redis.sha1hex('return 1')" 0`, sha)
	c.Do("FUNCTION", "LOAD",
		"#!lua name=l\nredis.register_function('f', function() return redis.sha1hex(('a'):rep(1e6)) end)")
	c.Want("FCALL f 0", "34aa973cd4c4daa4f61eeb2bdbad27316534016f") // from FIPS 180
}

func testDigest(t *testing.T) {
	c := servertest.Start(t, 1).Dial()
	empty := c.Digest()
	c.Want("SET k v", "OK")
	if v := c.Line("DEBUG DIGEST-VALUE k"); v.IsError() || c.Digest() == empty {
		t.Errorf("the digest of the value is %s, and that of the data has not changed", v)
	}
}

// testLegacyKey checks that a key in OpenSSL's old format, whose encryption needs MD5, is refused.
func testLegacyKey(t *testing.T) {
	ca := certtest.NewAuthority(t)
	pair := ca.Issue("server")
	key := pem.EncodeToMemory(&pem.Block{
		Type:    "EC PRIVATE KEY",
		Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-128-CBC," + strings.Repeat("0", 32)},
		Bytes:   make([]byte, 32),
	})
	if err := os.WriteFile(pair.Key, key, 0o600); err != nil {
		t.Fatal(err)
	}
	ts := servertest.Start(t, 1)
	v := ts.Dial().Do("CONFIG", "SET", "tls-cert-file", pair.Cert, "tls-key-file", pair.Key, "tls-key-file-pass", "x",
		"tls-ca-cert-dir", ca.Dir, "tls-port", fmt.Sprint(servertest.FreePort(t)))
	log, err := os.ReadFile(ts.LogFile)
	if err != nil || !v.IsError() || !strings.Contains(v.Str+string(log), "FIPS") {
		t.Errorf("got %s, and the log %s (%v); want a refusal that names FIPS", v, log, err)
	}
}

// testGroupLogin checks that the nodes of a Raft group log in to each other, although they have no password.
func testGroupLogin(t *testing.T) {
	c := servertest.StartGroup(t, func(int, *server.Server) {})[0].Dial()
	c.AwaitField("raft_ready", "1")
}
