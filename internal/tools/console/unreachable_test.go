package console

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	"vermilion/internal/tools/remote"
)

func TestWarningForUnreachableServer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	log := slog.New(slog.NewTextHandler(&output, nil))
	server := &remote.Server{Hosts: []string{listener.Addr().String()}, Password: "secret"}
	warnIfUnreachable(server, log)
	if output.Len() != 0 {
		t.Errorf("a warning for a server that listens: %s", &output)
	}
	listener.Close()
	warnIfUnreachable(server, log)
	if text := output.String(); !strings.Contains(text, "cannot be reached") || strings.Contains(text, "secret") {
		t.Errorf("got %q", text)
	}
}
