package servertest

import (
	"fmt"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server"
)

// StartGroup starts the three nodes of a new Raft group in this process. It does not wait for an election. prepare runs
// just before node i starts.
func StartGroup(t testing.TB, prepare func(i int, srv *server.Server)) []*Server {
	t.Helper()
	ports := []int{FreePort(t), FreePort(t), FreePort(t)}
	var addresses []string
	for _, port := range ports {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
	}
	var nodes []*Server
	for i, port := range ports {
		configure := func(cfg *config.Config) {
			cfg.Port = port
			cfg.RaftGroup, cfg.RaftNodes = "test", addresses
		}
		nodes = append(nodes, StartConfigured(t, 1, configure, func(srv *server.Server) { prepare(i, srv) }))
	}
	return nodes
}
