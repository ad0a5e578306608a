package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/certtest"
)

// TestBackupWithTLS backs up a release that has TLS and an ACL user across a rolling restart, uninstalls it, and
// installs another release from the backup.
func TestBackupWithTLS(t *testing.T) {
	inEveryMode(t, checkBackup)
}

func TestBackupWithShards(t *testing.T) {
	inModes(t, []string{"durable"}, func(t *testing.T, r *release) {
		r.values = append(r.values, r.setShards(2))
		checkBackup(t, r)
	})
}

func checkBackup(_ *testing.T, r *release) {
	restored := *r
	restored.name, restored.values = "vermilion-restored", slices.Clone(r.values)

	var d dataset
	r.install(r.secure(), "--set=backup.enabled=true")
	r.fill(&d)
	r.checkSecurity()
	r.changeSettings(&d)
	r.awaitBackup()
	r.must("helm", "uninstall", r.name, "--namespace", r.namespace, "--wait")

	restored.install(restored.secure(), "--set=restore.enabled=true,restore.existingClaim="+r.name+"-backup")
	restored.check(&d, "installation from the backup")
	restored.checkSecurity()
}

// secure creates a certificate for the release, and returns the values for TLS and for the user "shop".
func (r *release) secure() string {
	r.t.Helper()
	authority := certtest.NewAuthority(r.t)
	pair := authority.IssueForHosts(r.host(""), "*."+r.host("-headless"),
		r.host("-sentinel"), "*."+r.host("-sentinel-headless"))
	secret := r.name + "-tls"
	r.kubectl("create", "secret", "generic", secret,
		"--from-file=tls.crt="+pair.Cert, "--from-file=tls.key="+pair.Key, "--from-file=ca.crt="+authority.File)
	pem, err := os.ReadFile(authority.File)
	if err != nil {
		r.t.Fatal(err)
	}
	r.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	r.tls.RootCAs.AppendCertsFromPEM(pem)
	return "--set=tls.enabled=true,tls.existingSecret=" + secret +
		",auth.aclUsers.shop.permissions=~shop:* +@all -@admin"
}

func (r *release) checkSecurity() {
	r.t.Helper()
	shop := r.client("shop", r.secret("user-shop"))
	if value, err := shop.Get(r.t.Context(), "shop:1").Result(); value != "shop:1" {
		r.t.Errorf("the user reads its key as %q, %v", value, err)
	}
	if err := shop.Get(r.t.Context(), "other").Err(); !redis.IsPermissionError(err) {
		r.t.Errorf("the user reads another key with %v", err)
	}
	plain := *r
	plain.tls = nil
	if err := plain.ask(r.servers()[0], r.password, "PING").Err(); err == nil {
		r.t.Error("a server answers without TLS")
	}
}

// awaitBackup waits until the repository has all earlier writes. It writes markers to every shard, repeatedly, because
// the log does not show a write that is in a base.
func (r *release) awaitBackup() {
	r.t.Helper()
	client := r.client("", r.password)
	r.eventually(func() error {
		log, err := run("kubectl", "exec", "--namespace", r.namespace, "deployment/"+r.name+"-backup", "--",
			"redis-backup", "log", "/backup/repository")
		for i := range 20 {
			marker := fmt.Sprintf("marker-%02d", i)
			if err := client.Set(r.t.Context(), marker, "", 0).Err(); err != nil {
				return err
			}
			if err == nil && !strings.Contains(log, marker) {
				err = fmt.Errorf("the backup does not have %s", marker)
			}
		}
		return err
	})
}
