//go:build linux

package groupports

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// get returns the status code and the body of a page of the metrics port.
func get(t *testing.T, n *grouptest.Node, path string) string {
	t.Helper()
	response, err := http.Get("http://" + n.MetricsAddr + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the caller notices an incomplete text
	return fmt.Sprint(response.StatusCode, " ", strings.TrimSpace(string(body)))
}

func awaitPage(t *testing.T, n *grouptest.Node, path, want string) {
	t.Helper()
	oracle.Eventually(t, path+": "+want, func() bool { return get(t, n, path) == want })
}

func TestReadiness(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{})
	awaitPage(t, leader, "/leader", "200 ok")
	awaitPage(t, leader, "/ready", "200 ok")
	awaitPage(t, follower, "/leader", "503 the leader is "+leader.Addr)
	awaitPage(t, follower, "/ready", "200 ok")

	// A follower whose gate is held cannot apply the log. It still answers, and knows that it lags.
	send(t, follower.Client(t), "DEBUG SLEEP 1000")
	c := leader.Client(t)
	oracle.Eventually(t, "a lagging follower", func() bool {
		c.Must(t, "SET", "k", "v")
		return get(t, follower, "/ready") == "503 this node lags behind the leader"
	})

	for _, n := range g.Others(leader) {
		n.Kill(t)
	}
	awaitPage(t, leader, "/leader", "503 this node knows no leader")
	awaitPage(t, leader, "/ready", "503 this node knows no leader")
}
