package resp

import "fmt"

// ProtocolError says why a request cannot be understood. The bytes behind it cannot be interpreted, so the
// connection must be closed.
type ProtocolError struct {
	Text string // what the client is told behind "-ERR "
	Log  string // what Redis's log calls it: "Protocol error (...) from client: ..."
}

// Error returns the text for the client.
func (e *ProtocolError) Error() string { return e.Text }

var (
	errBigInline        = protocolError("too big inline request", "too big inline request")
	errQuotes           = protocolError("unbalanced quotes in request", "unbalanced quotes in inline request")
	errBigMultibulkLine = protocolError("too big mbulk count string", "too big mbulk count string")
	errMultibulkLen     = protocolError("invalid multibulk length", "invalid mbulk count")
	errMultibulkUnauth  = protocolError("unauthenticated multibulk length", "unauth mbulk count")
	errBigBulkLine      = protocolError("too big bulk count string", "too big bulk count string")
	errBulkLen          = protocolError("invalid bulk length", "invalid bulk length")
	errBulkUnauth       = protocolError("unauthenticated bulk length", "unauth bulk length")
)

func protocolError(text, log string) *ProtocolError {
	return &ProtocolError{Text: "Protocol error: " + text, Log: log}
}

// expectedBulk is the error for an argument that starts with c instead of '$'. A '\r' there is shown as a
// space, like any line end within an error.
func expectedBulk(c byte) *ProtocolError {
	if c == '\r' || c == '\n' {
		c = ' '
	}
	text := fmt.Sprintf("expected '$', got '%s'", []byte{c})
	return protocolError(text, "expected $ but got something else")
}
