package ft

import (
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/net/resp"
)

// searchLimits holds the limits of a command that searches but has no TIMEOUT option.
type searchLimits struct {
	deadline time.Time // zero if there is none
	budget   budget.Budget
}

// searchLimits returns the limits for a command that starts now. The caller must hold the gate.
func (s *Search) searchLimits() *searchLimits {
	l := &searchLimits{budget: s.cfg.NewBudget()}
	if s.cfg.SearchTimeout != 0 {
		l.deadline = time.Now().Add(time.Duration(configuredTimeout(s.cfg)) * time.Millisecond)
	}
	return l
}

// replyFits reports whether the reply that begins at startOffset is within the budget. If not, it replaces the reply
// with the budget's error.
func replyFits(b *budget.Budget, out *resp.Writer, startOffset int) bool {
	if b.Reply(len(out.Buf) - startOffset) {
		return true
	}
	out.Buf = out.Buf[:startOffset]
	out.Error(b.Err().Error())
	return false
}

// replySet writes a set of strings, or the budget's error if the reply is too large.
func replySet[T string | []byte](b *budget.Budget, out *resp.Writer, texts []T) {
	startOffset := out.Mark()
	out.Set(len(texts))
	for _, text := range texts {
		out.BulkString(string(text))
		if !replyFits(b, out, startOffset) {
			return
		}
	}
}
