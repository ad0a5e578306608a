package store

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/s3test"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

var withoutKeys = []string{"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY="}

func TestCredentialErrors(t *testing.T) {
	for _, c := range []struct {
		env          []string
		config, want string
	}{
		{[]string{"AWS_ACCESS_KEY_ID=key"}, "", "only one of AWS_ACCESS_KEY_ID and"},
		{[]string{"AWS_ACCESS_KEY_ID=wrong", "AWS_SECRET_ACCESS_KEY=x"}, "", "are from the environment"},
		{[]string{"AWS_PROFILE=typo"}, "[default]\n", `the profile "typo": AWS_PROFILE names it`},
		{[]string{"AWS_PROFILE=p"}, "[profile p]\nrole_arn = arn\n", "role_arn is not supported"},
		{nil, "[default]\naws_access_key_id = key\n", "partial static credentials"},
		{nil, "[default]\na-secret\n", "the config file is malformed"},
		{nil, "[default]\naws_access_key_id = wrong\naws_secret_access_key = x\n", `are from the profile "default"`},
		{nil, "[default]\nregion = test\n", "from the role of the pod, container or instance: 404"},
	} {
		fake, config := s3test.StartFake(t, s3test.Rules{}), filepath.Join(t.TempDir(), "config")
		must(t, os.WriteFile(config, []byte(c.config), 0o600))
		setEnv(t, fake.Env...)
		setEnv(t, withoutKeys...)
		setEnv(t, append(c.env, "AWS_CONFIG_FILE="+config)...)
		wantError(t, open(t, fake.URL).Put(t.Context(), "a", strings.NewReader("x")), c.want)
	}
}

// The role's credentials have expired when an upload needs them, and the first attempts to renew them fail.
func TestFailedRenewalIsRepeated(t *testing.T) {
	var requests atomic.Int64
	role := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if n := requests.Add(1); n == 2 || n == 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, `{"AccessKeyId": %q, "SecretAccessKey": "x", "Expiration": %q}`, s3test.FakeKey,
			time.Now().Add(-time.Hour).Format(time.RFC3339))
	}))
	defer role.Close()
	s, _ := openFake(t, s3test.Rules{})
	setEnv(t, append(withoutKeys, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+role.URL)...)
	must(t, s.Put(t.Context(), "a", strings.NewReader("x")))
	must(t, s.Put(t.Context(), "b", strings.NewReader("x")))
	checkList(t, s, Entry{"a", 1}, Entry{"b", 1})
}

func TestBundleIsReadAgain(t *testing.T) {
	setEnv(t, s3test.StartFake(t, s3test.Rules{}).Env...)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	bundle := certtest.NewAuthority(t).File
	setEnv(t, "AWS_ENDPOINT_URL_S3="+server.URL, "AWS_CA_BUNDLE="+bundle)
	s := open(t, "s3://bucket")
	wantError(t, s.Delete(t.Context(), "a"), "unknown authority")
	must(t, os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(t, s.Delete(t.Context(), "a"))
}

func TestCredentialProcessWithQuotes(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my tools")
	must(t, os.Mkdir(dir, 0o700))
	script, config := filepath.Join(dir, "keys"), filepath.Join(dir, "config")
	must(t, os.WriteFile(script, []byte(`test "$1" = "a b;c" && echo '{"Version": 1, "AccessKeyId": "`+
		s3test.FakeKey+`", "SecretAccessKey": "x"}'`), 0o600))
	must(t, os.WriteFile(config, []byte(`[default]`+"\n"+`credential_process = "sh" "`+script+`" "a b;c"`), 0o600))
	fake := s3test.StartFake(t, s3test.Rules{})
	setEnv(t, fake.Env...)
	setEnv(t, append(withoutKeys, "AWS_CONFIG_FILE="+config)...)
	must(t, open(t, fake.URL).Put(t.Context(), "a", strings.NewReader("x")))
}
