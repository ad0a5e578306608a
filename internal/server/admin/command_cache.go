package admin

import (
	"bytes"
	"sync"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
)

// cachedReply holds a reply that never changes while the server runs, in both versions of RESP. Many client libraries
// send COMMAND or COMMAND DOCS on every connection, and copying such a reply is much cheaper than formatting it.
type cachedReply [2]struct {
	once sync.Once
	text []byte
}

// reply appends the cached reply to c. The first call for each version of RESP obtains the reply from write.
func (r *cachedReply) reply(c *command.Ctx, write func(w *resp.Writer)) {
	version := &r[c.Proto-2]
	version.once.Do(func() {
		w := resp.Writer{Proto: c.Proto}
		write(&w)
		version.text = bytes.Clone(w.Buf) // without the spare capacity
	})
	c.Buf = append(c.Buf, version.text...)
}
