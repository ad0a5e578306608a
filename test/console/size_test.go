package console

import (
	"regexp"
	"testing"
)

// maxPageBytes limits the total uncompressed size of the page's files, not counting JavaScript comment lines.
const maxPageBytes = 381_000

func TestSize(t *testing.T) {
	t.Parallel()
	v := apiClient{t: t, address: start(t, serve(t).Addr)}
	_, index := v.send("", "")
	sum := len(index)
	commentLine := regexp.MustCompile(`(?m)^[\t ]*(//.*|/\*\*(?s:.*?)\*/)\n`)
	for _, path := range regexp.MustCompile(`(?:href|src)="/(.+?)"`).FindAllStringSubmatch(index, -1) {
		status, text := v.send(path[1], "")
		if status != 200 {
			t.Errorf("%s: status %d", path[1], status)
		}
		sum += len(commentLine.ReplaceAllString(text, ""))
	}
	if sum < 50_000 || sum > maxPageBytes {
		t.Errorf("the page has %d bytes, of at most %d", sum, maxPageBytes)
	}
}
