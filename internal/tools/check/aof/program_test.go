package aof

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRingOfAJournalIsNotFixed(t *testing.T) {
	const content = "\x00\x00#CRC:"
	ring := filepath.Join(t.TempDir(), "dump.rdb.journal.1.ring")
	if err := os.WriteFile(ring, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	p := Program{Args: []string{"redis-check-aof", "--fix", ring}, In: strings.NewReader("y\n"), Out: &out}
	code := p.Run()
	if left, _ := os.ReadFile(ring); code != 1 || string(left) != content {
		t.Errorf("the status is %d, and the file has %q:\n%s", code, left, &out)
	}
}
