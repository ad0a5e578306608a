package oracletest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// Ports are allocated in blocks. A process owns a block while it listens on the block's first port. Concurrent tests
// therefore never take each other's ports, even while a server restarts.
const (
	lowestPort = 10000
	portBlock  = 100
	portBlocks = 100
)

var ports struct {
	sync.Mutex
	owned     []net.Listener // a listener on the first port of each owned block; closing it would give up the block
	next, end int            // unused range of the newest block
}

// FreePort returns an unused TCP port, and never the same one twice. The port and its cluster bus port, 10000 higher,
// are both below the ephemeral range, so they cannot collide with the thousands of ports that the tests' outgoing
// connections use.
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
			if l, err := net.Listen("tcp", fmt.Sprint(":", first)); err == nil {
				ports.owned = append(ports.owned, l)
				ports.next, ports.end = first+1, first+portBlock
			}
		}
		if !hasListener(ports.next) {
			ports.next++
			return ports.next - 1, nil
		}
	}
}

// hasListener probes a port by connecting to it. Listening on it would keep it busy for a moment after Close, if a
// parallel test starts a process that inherits the socket until its exec.
func hasListener(port int) bool {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err == nil {
		conn.Close()
	}
	return err == nil
}
