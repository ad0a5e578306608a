package archive

import (
	"net"
	"os"

	"vermilion/internal/tools/remote"
)

// nameSource returns the name under which a source's objects are pruned. A local address means another server on each
// machine, so the machine's name is added to it.
func nameSource(source *remote.Server) string {
	host, _, err := net.SplitHostPort(source.Hosts[0])
	isSocket := err != nil
	if !isSocket && host != "" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return source.String()
	}
	machine, _ := os.Hostname()
	return source.String() + " on " + machine
}
