package ft

import (
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/net/resp"
)

// searchLimits are those of a command that searches, but has no TIMEOUT option.
type searchLimits struct {
	deadline time.Time // zero: none
	budget   budget.Budget
}

// searchLimits returns the limits of a command that begins now. Inside the gate.
func (s *Search) searchLimits() *searchLimits {
	l := &searchLimits{budget: s.Cfg.NewBudget()}
	if s.Cfg.SearchTimeout != 0 {
		l.deadline = time.Now().Add(time.Duration(configuredTimeout(s.Cfg)) * time.Millisecond)
	}
	return l
}

// replyFits reports whether a budget still holds with the reply that begins at from. If not, the reply becomes its
// error.
func replyFits(b *budget.Budget, to *resp.Writer, from int) bool {
	if b.Reply(len(to.Buf) - from) {
		return true
	}
	to.Buf = to.Buf[:from]
	to.Error(b.Err().Error())
	return false
}

// replySet replies a set of texts, or the error of the budget if they don't fit.
func replySet[T string | []byte](b *budget.Budget, to *resp.Writer, texts []T) {
	from := to.Mark()
	to.Set(len(texts))
	for _, text := range texts {
		to.BulkString(string(text))
		if !replyFits(b, to, from) {
			return
		}
	}
}
