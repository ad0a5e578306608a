package oracletest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// Ports are given away in blocks. A process owns a block for as long as it listens on the first port of it. So tests
// that run at the same time never take each other's ports, not even while a server is started again and nobody listens.
const (
	lowestPort = 10000
	portBlock  = 100
	portBlocks = 100
)

var ports struct {
	sync.Mutex
	owned     []net.Listener // they have to stay open
	next, end int            // what is left of the newest block
}

// FreePort returns a TCP port that nobody uses, and each only once. It is below the ports that the system gives to
// outgoing connections, of which tests make thousands, and so is the port of a cluster's bus, 10000 above.
func FreePort() (int, error) {
	ports.Lock()
	defer ports.Unlock()
	for blocks := rand.Perm(portBlocks); ; ports.next++ {
		for ports.next == ports.end {
			if len(blocks) == 0 {
				return 0, errors.New("all ports for tests are in use")
			}
			first := lowestPort + portBlock*blocks[0]
			blocks = blocks[1:]
			if l, err := listen(first); err == nil {
				ports.owned = append(ports.owned, l)
				ports.next, ports.end = first+1, first+portBlock
			}
		}
		if l, err := listen(ports.next); err == nil {
			ports.next++
			return ports.next - 1, l.Close()
		}
	}
}

func listen(port int) (net.Listener, error) { return net.Listen("tcp", fmt.Sprint(":", port)) }
