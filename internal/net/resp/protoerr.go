package resp

import (
	"fmt"

	"vermilion/internal/base/textfile"
)

// ProtocolError reports a malformed request. The following bytes cannot be interpreted, so the connection must be
// closed.
type ProtocolError struct {
	Text string // reply text, after "-ERR "
	Log  string // reason in Redis's log line "Protocol error (...) from client: ..."
}

// Error returns the text for the client.
func (e *ProtocolError) Error() string { return e.Text }

var (
	errBigInline        = protocolError("too big inline request", "too big inline request")
	errBigMultibulkLine = protocolError("too big mbulk count string", "too big mbulk count string")
	errMultibulkLen     = protocolError("invalid multibulk length", "invalid mbulk count")
	errMultibulkUnauth  = protocolError("unauthenticated multibulk length", "unauth mbulk count")
	errBigBulkLine      = protocolError("too big bulk count string", "too big bulk count string")
	errBulkLen          = protocolError("invalid bulk length", "invalid bulk length")
	errCRLF             = protocolError("invalid CRLF in request", "invalid CRLF in request")
	errBulkUnauth       = protocolError("unauthenticated bulk length", "unauth bulk length")
)

func protocolError(text, log string) *ProtocolError {
	return &ProtocolError{Text: "Protocol error: " + text, Log: log}
}

// expectedBulk returns the error for an argument that starts with c instead of '$'. If c is CR or LF, it is shown as a
// space, because an error reply must stay on one line.
func expectedBulk(c byte) *ProtocolError {
	if c == '\r' || c == '\n' {
		c = ' '
	}
	text := fmt.Sprintf("expected '$', got '%s'", []byte{c})
	return protocolError(text, "expected $ but got something else")
}

// unbalancedQuotes returns the error for an inline command that cannot be split into words.
func unbalancedQuotes(line []byte) *ProtocolError {
	return protocolError("unbalanced quotes in request"+textfile.Hint(line), "unbalanced quotes in inline request")
}
