package config

import (
	"strings"
	"testing"
)

func TestOptionsNamePastedCharacters(t *testing.T) {
	var warnings string
	host := Host{Warn: func(_ *Config, text string) { warnings += text }}
	if _, err := Load([]string{"x", "--requirepass", "“abc”"}, host); err != nil || !strings.Contains(warnings, "U+201C") {
		t.Errorf("got the warnings %q and the error %v", warnings, err)
	}
	_, err := Load([]string{"x", "--maxmemory", "1\u00a0gb"}, host)
	if err == nil || !strings.Contains(err.Error(), "a no-break space") {
		t.Errorf("got %v", err)
	}
}
