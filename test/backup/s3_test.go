package backup

import (
	"encoding/pem"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"vermilion/internal/testutil/s3test"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/tooltest"
)

func TestS3(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	playCampaign(t, tooltest.Ours(t), startPair, inS3(t, httptest.NewServer).encrypted())
}

func TestS3OverHTTPS(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	playCampaign(t, tooltest.Ours(t), startPair, inS3(t, httptest.NewTLSServer))
}

// A bucket is an S3 server that clients reach through proxies.
type bucket struct {
	*s3test.Server
	forward *httputil.ReverseProxy
}

const endpointSetting = "AWS_ENDPOINT_URL_S3="

func startBucket(t *testing.T) bucket {
	s := s3test.Start(t)
	i := slices.IndexFunc(s.Env, func(setting string) bool { return strings.HasPrefix(setting, endpointSetting) })
	server, err := url.Parse(strings.TrimPrefix(s.Env[i], endpointSetting))
	check(t, err)
	forward := httputil.NewSingleHostReverseProxy(server)
	forward.ErrorLog = log.New(io.Discard, "", 0) // killed programs abandon requests
	return bucket{s, forward}
}

// through returns the environment of a client that uses a proxy.
func (b bucket) through(t *testing.T, proxy *httptest.Server) []string {
	t.Cleanup(proxy.Close)
	env := append(slices.Clone(b.Env), endpointSetting+proxy.URL)
	if cert := proxy.Certificate(); cert != nil {
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
		env = append(env, "AWS_CA_BUNDLE="+fileWith(t, string(text)))
	}
	return env
}

func (b bucket) repository(t *testing.T) *repository {
	return &repository{t: t, writeTo: b.URL + "/prefix", readFrom: b.URL + "/prefix", dir: b.Dir + "/prefix"}
}

// inS3 returns an empty repository in an S3 server. While it is broken, writers get an error, in half of the cases
// after the server has executed the request. A tenth of the responses to readers always end halfway.
func inS3(t *testing.T, listen func(http.Handler) *httptest.Server) *repository {
	b := startBucket(t)
	var broken atomic.Bool
	repo := b.repository(t)
	repo.setBroken = broken.Store
	repo.writeEnv = b.through(t, listen(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !broken.Load() {
			b.forward.ServeHTTP(w, r)
			return
		}
		if rand.IntN(2) == 0 {
			b.forward.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})))
	repo.readEnv = b.through(t, listen(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		whole := httptest.NewRecorder()
		b.forward.ServeHTTP(whole, r)
		maps.Copy(w.Header(), whole.Header())
		w.WriteHeader(whole.Code)
		if whole.Code < http.StatusMultipleChoices && rand.IntN(10) == 0 {
			whole.Body.Truncate(whole.Body.Len() / 2)
		}
		w.Write(whole.Body.Bytes())
	})))
	return repo
}

// A program that may not delete records without errors, and leaves the pruning to one that may.
func TestS3WithoutDeleting(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	b, s := startBucket(t), serve(t, tooltest.Ours(t))
	repo := b.repository(t)
	repo.readEnv = b.Env
	repo.writeEnv = b.through(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		b.forward.ServeHTTP(w, r)
	})))
	p := repo.follow(s.Addr, "--merge-interval", "200ms", "--base-interval", "1s", "--retain", "1ms")
	p.awaitLog("redis-backup prune", 1)
	p.awaitLog("stored a base", 3)
	m := repo.record(s, "SET k 1")
	p.stop()
	if strings.Contains(p.log(), "WARN") {
		t.Error("the program complains")
	}
	repo.must("prune")
	if bases := repo.bases(); len(bases) != 1 {
		t.Errorf("got the bases %q", bases)
	}
	newViewer(t, tooltest.Ours(t)).wantLatest(repo, m)
}
