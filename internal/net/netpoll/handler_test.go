package netpoll

import "testing"

// Clients split the lines of CLIENT LIST and MONITOR at spaces, and addresses at the last colon.
func TestConnectionWithoutAddress(t *testing.T) {
	var pipe Info
	if remote, local := pipe.RemoteAddr(), pipe.LocalAddr(); remote != "?:0" || local != "?:0" {
		t.Errorf("the addresses are %q and %q", remote, local)
	}
}
