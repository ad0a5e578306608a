package remote

import (
	"net"
	"strings"
	"testing"
)

func TestParseErrors(t *testing.T) {
	file := t.TempDir()
	for text, want := range map[string]string{
		"/nowhere/redis.sock": "no such file", // not parsed as an empty host name
		file:                  "is not a socket",
		"redis://host/first":  "invalid database number",
		"redis://host?db=3":   "Invalid host",
		"host:6379x":          "Invalid port",
		"sentinel://host":     "does not name a master",
		"http://host":         "unknown scheme",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// A server that requires TLS closes a plaintext connection without sending an error.
func TestOperand(t *testing.T) {
	for text, want := range map[string]string{
		"redis://app:secret@db":            "db:6379",
		"rediss://secret@db:6380":          "rediss://db:6380",
		"sentinel://secret@a:1,b:2/orders": "sentinel://a:1,b:2/orders",
	} {
		s, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Operand(); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestDialWithoutTLS(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.Close()
		}
	}()
	if _, err := (&Server{}).Dial(l.Addr().String()); err == nil || !strings.Contains(err.Error(), "rediss://") {
		t.Error(err)
	}
}
