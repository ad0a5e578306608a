package backup

import (
	"io"
	"log"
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
)

func TestS3(t *testing.T) { playCampaign(t, "ours", startPair, inS3(t).encrypted()) }

// inS3 returns an empty repository in an S3 server. Writers reach it through a proxy. While that is broken, it answers
// with an error, in half of the cases after the server has executed the request.
func inS3(t *testing.T) *repository {
	const endpoint = "AWS_ENDPOINT_URL_S3="
	s := s3test.Start(t)
	i := slices.IndexFunc(s.Env, func(setting string) bool { return strings.HasPrefix(setting, endpoint) })
	server, err := url.Parse(strings.TrimPrefix(s.Env[i], endpoint))
	check(t, err)
	forward := httputil.NewSingleHostReverseProxy(server)
	forward.ErrorLog = log.New(io.Discard, "", 0) // killed programs abandon requests
	var broken atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !broken.Load() {
			forward.ServeHTTP(w, r)
			return
		}
		if rand.IntN(2) == 0 {
			forward.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(proxy.Close)
	return &repository{
		t: t, writeTo: s.URL + "/prefix", readFrom: s.URL + "/prefix", dir: s.Dir + "/prefix", setBroken: broken.Store,
		writeEnv: append(slices.Clone(s.Env), endpoint+proxy.URL), readEnv: s.Env,
	}
}
