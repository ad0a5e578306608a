package sentinel

import (
	"strings"
	"testing"

	"vermilion/internal/config"
)

func TestLoadNamesPastedCharacters(t *testing.T) {
	const line = "sentinel monitor m\u00a0127.0.0.1 6379 1"
	err := new(Sentinel).Load([]config.Directive{{Words: strings.Split(line, " "), Line: 1, Text: line}})
	if err == nil || !strings.Contains(err.Error(), "a no-break space") {
		t.Errorf("got %v", err)
	}
}
