package leaderproxy

import (
	"net"
	"testing"
	"testing/synctest"
)

func TestRelayEndsIfTheClientDoesNotRead(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		_, fromClient := net.Pipe()
		toLeader, _ := net.Pipe()
		r := startRelay(fromClient, toLeader, []byte("+OK\r\n"))
		<-r.repliesEnded // a deadlock fails the test
		r.finish()
	})
}
