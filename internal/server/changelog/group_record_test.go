package changelog

import (
	"testing"

	"vermilion/internal/net/resp"
)

func TestBlankGroupRecords(t *testing.T) {
	encode := func(record string) string {
		text := resp.AppendCommand(nil, "SET", "PING", "*2\r\n$4\r\nPING\r\n$1\r\nx\r\n")
		text = resp.AppendCommand(text, "PING", record)
		text = resp.AppendCommand(text, "ping")
		return string(resp.AppendCommand(text, "DEL", "PING"))
	}
	if got, want := string(BlankGroupRecords([]byte(encode("users a\r\nb")))), encode("          "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
