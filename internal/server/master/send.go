package master

import (
	"fmt"
	"io"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

// sendPart is how many bytes a replica is given at a time. The rest stays where it is, in the backlog or in a file.
const sendPart = 128 << 10

// goOn sends the replica the next part of what it needs, when the last one is gone. On its loop inside the gate.
func (r *Replica) goOn() {
	if r.Gone {
		return
	}
	streams := (r.State == Online && !r.held || r.State == besideSnapshot) && r.reader != nil
	switch {
	case r.State != receivesFile && !streams:
	case r.Conn.Unsent() != 0:
		if !r.TooSlow() {
			r.Conn.WhenSent(r.next)
		}
	case r.State == receivesFile:
		r.sendFile()
	case r.reader.Behind() != 0:
		r.send(r.reader.AppendTo(r.Conn.Begin(), sendPart))
		if r.reader.Behind() != 0 {
			r.Conn.WhenSent(r.next)
		}
	}
}

// send ends what conn.Begin began.
func (r *Replica) send(buf []byte) {
	r.Loop.Count.ReplOutput += int64(len(buf))
	r.Traffic.Output += int64(len(buf))
	r.Conn.End(buf)
}

// sendFile sends the next part of the snapshot, and behind its end has the replica go on with the stream.
func (r *Replica) sendFile() {
	buf := append(r.Conn.Begin(), r.preamble...)
	r.preamble = ""
	n, err := r.file.Read(buf[len(buf):min(cap(buf), sendPart)])
	r.send(buf[:len(buf)+n])
	switch {
	case err == nil:
		r.Conn.WhenSent(r.next)
	case err == io.EOF:
		r.closeFile()
		r.synchronized()
	default:
		r.all.Log.Warningf("Read error sending DB to replica: %s", logfile.Strerror(err))
		r.Kill(err)
	}
}

// synchronized is called when the replica has its snapshot. On its loop inside the gate, or with the gate closed.
func (r *Replica) synchronized() {
	rs := r.all
	if r.rdbOnly {
		r.State = hasAll
		rs.Log.Noticef("RDB transfer completed, rdb only replica (%s) should be disconnected asap", r.Label())
		r.complete()
		r.Closing = true
		r.Post(r.Conn.CloseAfterReply)
		return
	}
	r.State = Online
	r.ackedAt.Store(time.Now().Unix())
	if !r.held {
		r.Acked.CompareAndSwap(-1, 0)
	}
	rs.CountGoodReplicas()
	rs.Log.Noticef("Synchronization with replica %s succeeded", r.Label())
	r.Post(r.next)
}

// TooSlow implements Replica: it drops a replica that is further behind than client-output-buffer-limit allows, and
// says whether it did. The stream is kept that far back for it.
func (r *Replica) TooSlow() bool {
	if r.reader == nil {
		return false
	}
	cfg := r.all.Cfg
	lim := cfg.ClientOutputBufferLimit[config.ClientReplica]
	if lim.Hard > 0 { // it would come back and get the backlog at once
		lim.Hard = max(lim.Hard, uint64(cfg.ReplBacklogSize))
	}
	behind := r.reader.Behind()
	if !r.Exceeds(&lim, behind) {
		return false
	}
	r.all.Log.Warningf("Client %s scheduled to be closed ASAP for overcoming of output buffer limits.", r.LogLine())
	r.Loop.Count.ObufKills++
	r.all.dropHalf(r)
	r.Kill(engine.ErrOutputBuffer)
	return true
}

// Talked implements Replica: it ends the session of a replica whose command has caused a reply: nothing but the stream
// may go there.
func (r *Replica) Talked(c *command.Ctx) {
	rs := r.all
	if c.Errors != 0 {
		rs.UnexpectedError("master", "replica", c, r.LastRow, false)
	}
	rs.Log.Warningf("Replica generated a reply to command '%s', disconnecting it: %s", r.LastCommand(), r.LogLine())
	c.Buf = c.Buf[:r.Loop.ReplyMark]
	r.Kill(engine.ErrKilled)
}

// fullResync tells a replica where the stream begins that follows its snapshot.
func (r *Replica) fullResync(id string, offset int64) {
	r.State, r.start = snapshotRunning, offset
	switch {
	case !r.old:
		r.Write(fmt.Sprintf("+FULLRESYNC %s %d\r\n", id, offset))
	case r.channel: // the stream begins with a SELECT, whatever database is named here
		r.Write(fmt.Sprintf("$ENDOFF:%d %s 0 %d\r\n", offset, id, r.ID))
	}
}
