package replica

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/persistence"
)

// copyData replaces this server's data by that of the master. It comes as an RDB file:
//
//	to disk     socket ─> temp-*.rdb ─> keyspace, then the file gets the name of dbfilename
//	to parser   socket ─> keyspace, which is emptied before
//	swapdb      socket ─> a second keyspace, which then takes the place of the first
//
// Only the last way leaves the old data when the transfer fails. Otherwise there is none then: never a part of the new.
func (f *follower) copyData(o replication.Outcome) (*masterStream, error) {
	u := f.up
	if o.SendSync {
		if err := f.write([]byte("SYNC\r\n")); err != nil {
			u.Log.Warningf("I/O error writing to MASTER: %s", logfile.Strerror(err))
			return nil, errNoLink
		}
	}
	if !f.advance(replication.LinkSync) {
		return nil, errNoLink
	}
	payload, err := f.announced()
	if err != nil {
		return nil, err
	}
	how, dir := f.loadWay()
	where := "to parser"
	if how == config.DisklessLoadDisabled {
		where = "to disk"
	}
	m := u
	if payload.Mark != "" {
		u.Log.Noticef("MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF %s", where)
	} else {
		u.Log.Noticef("MASTER <-> REPLICA sync: receiving %d bytes from master %s", payload.Size, where)
	}
	m.Mu.Lock()
	m.total, m.read = payload.Size, 0
	m.Mu.Unlock()
	c := &dataCopy{follower: f, origin: o, async: o.ID != "" && o.ID == u.Changes.Stream.State().ID, size: payload.Size}
	switch how {
	case config.DisklessLoadSwapdb:
		err = c.swap(payload.Reader(f))
	case config.DisklessLoadOnEmptyDB, config.DisklessLoadFlushdb:
		err = c.parse(payload.Reader(f))
	default:
		err = c.throughFile(payload.Reader(f), dir)
	}
	if err != nil {
		return nil, err
	}
	return &masterStream{up: f.up, link: f.ctx, from: c.db, acks: o.Offset >= 0, ended: make(chan struct{})}, nil
}

// announced waits for the line that announces the snapshot.
func (f *follower) announced() (p replication.Payload, err error) {
	for {
		line, err := f.readLine()
		switch {
		case err != nil && listen.IsTimeout(err):
			f.up.Log.Warningf("Timeout receiving bulk data from MASTER... If the problem persists try to set the 'repl-timeout' " +
				"parameter in redis.conf to a larger value.")
			return p, errTransfer
		case errors.Is(err, net.ErrClosed): // here, and the log knows why
			return p, errTransfer
		case err != nil:
			f.up.Log.Warningf("I/O error reading bulk count from MASTER: %s", logfile.Strerror(err))
			return p, errTransfer
		case line == "": // the master is there, and not ready
			continue
		case strings.HasPrefix(line, "-"):
			f.up.Log.Warningf("MASTER aborted replication with an error: %s", line[1:])
			return p, errNoLink
		}
		p, ok := replication.ParsePayload(line)
		if !ok {
			f.up.Log.Warningf("Bad protocol from MASTER, the first byte is not '$' (we received '%s'), are you sure the host and "+
				"port are right?", line)
			return p, errNoLink
		}
		return p, nil
	}
}

// loadWay is how the snapshot is to be loaded, as repl-diskless-load and the data that is here allow, and where its
// file would be.
func (f *follower) loadWay() (how config.DisklessLoad, dir string) {
	w := f.up.w
	w.Enter()
	defer w.Leave()
	how, dir = f.up.Cfg.ReplDisklessLoad, f.up.Cfg.Dir()
	if how != config.DisklessLoadOnEmptyDB {
		return how, dir
	}
	if f.up.Keys(w) != 0 {
		how = config.DisklessLoadDisabled
	}
	return how, dir
}

// dataCopy is a snapshot of the master on its way into this server.
type dataCopy struct {
	*follower
	origin replication.Outcome
	async  bool // the data that is here is an earlier state of the same: it can be read meanwhile
	size   int64
	loaded snapshot.Loaded
	db     int // that the master has selected
}

// throughFile stores the snapshot and loads it then.
func (c *dataCopy) throughFile(in io.Reader, dir string) error {
	u, name := c.up, fmt.Sprintf("temp-%d.%d.rdb", time.Now().Unix(), os.Getpid())
	file, err := u.persist.CreateRDB(dir, name, true)
	if err != nil {
		u.Log.Warningf("Opening the temp file needed for MASTER <-> REPLICA synchronization: %v", err)
		return errNoLink
	}
	defer file.Remove()
	if err := c.store(in, file); err != nil {
		return err
	}
	c.whole.Store(true)
	if err := c.keepBefore(filepath.Join(dir, name)); err != nil {
		return err
	}
	if err := c.begin(nil); err != nil {
		return err
	}
	stored, err := u.FS.OpenFile(filepath.Join(dir, name), os.O_RDONLY, 0)
	if err == nil {
		err = c.load(stored, u.persist.Loaders)
		stored.Close()
	}
	if err != nil {
		u.Log.Warningf("Failed trying to load the MASTER synchronization DB from disk: %s", logfile.Strerror(err))
		_ = c.abandon(nil)
		return errNoLink // all of it had come: the next one is likely to fail as well, and costs the master a snapshot
	}
	c.keep(file)
	return c.finish(nil)
}

// keep gives the file of the snapshot the name of this server's own, if it has any. No snapshot can begin before
// finish.
func (c *dataCopy) keep(file *persistence.File) {
	u, w := c.up, c.up.w
	w.Enter()
	name, saves := u.Cfg.Dbfilename, u.persist.SavesItself()
	drop := u.Cfg.RdbDelSyncFiles && !saves
	w.Leave()
	if !saves { // keepOwn has kept nothing: what a user has saved is all there is
		u.persist.Known = persistence.FileVersion{}
	}
	if drop {
		u.Log.Noticef("Removing the RDB file obtained from the master. This replica has persistence disabled")
	} else if err := u.persist.NameRDB(file, name); err != nil {
		u.Log.Warningf("Failed trying to rename the temp DB into %s in MASTER <-> REPLICA synchronization: %v", name, err)
	}
}

// store writes the snapshot to the file, and makes it durable.
func (c *dataCopy) store(in io.Reader, file *persistence.File) error {
	log, buf := c.up.Log, make([]byte, 64<<10)
	for {
		n, err := in.Read(buf)
		if n > 0 {
			if err := file.Write(buf[:n]); err != nil {
				log.Warningf("Write error or short write writing to the DB dump file needed for MASTER <-> REPLICA synchronization: %v", err)
				return errTransfer
			}
		}
		switch {
		case err == io.EOF:
			if err := file.Sync(); err != nil {
				log.Warningf("Failed trying to sync the temp DB to disk in MASTER <-> REPLICA synchronization: %v", err)
				return errTransfer
			}
			return nil
		case err == nil:
		case c.ctx.Err() != nil:
			return errNoLink
		case errors.Is(err, net.ErrClosed):
			return errTransfer
		case listen.IsTimeout(err):
			log.Warningf("Timeout receiving bulk data from MASTER... If the problem persists try to set the 'repl-timeout' parameter " +
				"in redis.conf to a larger value.")
			return errTransfer
		default:
			log.Warningf("I/O error trying to sync with MASTER: %s", lostText(err))
			return errTransfer
		}
	}
}

// lostText is how the log names the reason for which a connection came to its end.
func lostText(err error) string {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return "connection lost"
	}
	return logfile.Strerror(err)
}

// logSocketFailure tells why a snapshot that came from the socket was not loaded.
func (c *dataCopy) logSocketFailure(err error) {
	c.up.Log.Warningf("%s", persistence.DamageLine(err))
	c.up.Log.Warningf("Failure loading rdb format from socket, assuming connection error, resuming operation.")
	c.up.Log.Warningf("Failed trying to load the MASTER synchronization DB from socket: %s", lostText(err))
}

// parse loads the snapshot from the socket into the keyspace.
func (c *dataCopy) parse(in io.Reader) error {
	if err := c.begin(nil); err != nil {
		return err
	}
	if err := c.load(in, c.up.persist.Loaders); err != nil {
		c.logSocketFailure(err)
		return c.abandon(nil)
	}
	return c.finish(nil)
}

// swap loads the snapshot from the socket into a second keyspace.
func (c *dataCopy) swap(in io.Reader) error {
	var twin *keyspace.Space
	if err := c.begin(&twin); err != nil {
		return err
	}
	workers := make([]*keyspace.Worker, len(c.up.persist.Loaders))
	for i := range workers {
		workers[i] = twin.NewWorker()
	}
	if err := c.load(in, workers); err != nil {
		c.logSocketFailure(err)
		return c.abandon(twin)
	}
	if err := c.keepOwn(c.loaded.Keys); err != nil {
		_ = c.abandon(twin)
		return err
	}
	return c.finish(twin)
}

// begin has the server load data: into a new twin of the keyspace, or else in place of the old data.
func (c *dataCopy) begin(twin **keyspace.Space) (err error) {
	u, w := c.up, c.up.w
	w.Alone(func() {
		u.persist.CutBackup("the data of the master replaces what is here")
		if u.persist.Saving != nil {
			u.Log.Noticef("Replica is about to load the RDB file received from the master, but there is a pending RDB child running. "+
				"Killing process %d and removing its temp file to avoid any race", os.Getpid())
		}
	})
	defer c.stayAlive()()
	u.persist.CloseGateAfterSnapshots(w, c.ctx)
	defer func() {
		ends := u.persist.LogEnds()
		w.OpenAndLeave()
		for _, end := range ends { // the next log has to begin with the new data, not some time after it
			<-end
		}
	}()
	if c.ctx.Err() != nil || u.Exiting.Load() {
		return errNoLink
	}
	if u.persist.AOF.On() {
		u.persist.StopLog()
	}
	if twin != nil {
		if *twin, err = u.Space.Twin(); err != nil {
			u.Log.Warningf("There is no room for the master's data beside the old: %v", err)
			return errNoLink
		}
	} else {
		c.attach()
		u.Log.Noticef("MASTER <-> REPLICA sync: Flushing old data")
		c.empty()
	}
	u.Log.Noticef("MASTER <-> REPLICA sync: Loading DB in memory")
	state := &persistence.Loading{LoadState: engine.LoadState{Began: time.Now(), Async: twin != nil && c.async}, Functions: u.scripts.Lua.NewLibraries()}
	state.Total.Store(c.size)
	u.persist.ChangeLoading(state)
	return nil
}

// attach gives up the old history, and disconnects the replicas that follow it; the gate must be closed.
func (c *dataCopy) attach() {
	c.up.forgetMaster()
	c.up.replicas.DropAll(c.up.w)
	c.up.Changes.Stream.Forget()
}

// empty removes all data; the gate must be closed.
func (c *dataCopy) empty() {
	c.up.Space.FlushAll(c.up.w, c.up.Cfg.ReplicaLazyFlush)
	c.up.persist.ForgetDefinitions()
}

// stayAlive has the master hear from time to time that its replica is alive, until stop is called.
func (c *dataCopy) stayAlive() (stop func()) {
	quit, to := make(chan struct{}), c.follower
	if c.first != nil {
		to = c.first
	}
	var pings sync.WaitGroup
	pings.Go(func() {
		defer crash.Guard()
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				_ = to.write([]byte("\n")) // reading will tell what is wrong with the link
			}
		}
	})
	return func() {
		close(quit)
		pings.Wait()
	}
}

// load reads the snapshot.
func (c *dataCopy) load(in io.Reader, workers []*keyspace.Worker) error {
	defer c.stayAlive()()
	state := c.up.persist.Load.Load()
	done, err := c.up.persist.LoadFrom(stoppable{c, in}, state, workers, persistence.LoadReplica)
	if err != nil {
		return err
	}
	if n, err := in.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		c.up.Log.Warningf("Replication stream EOF marker is broken")
		return io.ErrUnexpectedEOF
	}
	c.loaded, c.db = done, state.Stream.DB
	return nil
}

// stoppable reads until the server follows the master no more.
type stoppable struct {
	c  *dataCopy
	in io.Reader
}

func (s stoppable) Read(p []byte) (int, error) {
	if err := s.c.ctx.Err(); err != nil {
		return 0, err
	}
	return s.in.Read(p)
}

// abandon ends a load that has failed. What was loaded goes.
func (c *dataCopy) abandon(twin *keyspace.Space) error {
	w := c.up.w
	w.CloseGate()
	defer w.OpenAndLeave()
	c.drop(twin)
	return errTransfer
}

// drop removes what was loaded; the gate must be closed.
func (c *dataCopy) drop(twin *keyspace.Space) {
	if twin != nil {
		twin.Discard()
		c.up.Log.Noticef("MASTER <-> REPLICA sync: Discarding temporary DB in background")
	} else {
		c.empty()
		p := c.up.persist // whose files hold more than there is now
		p.Known, p.AOF.Own = persistence.FileVersion{}, false
		c.up.Engine.Conditions.Set(engine.IsHollow, true)
	}
	c.up.persist.SetLoading(nil) // and no log of changes before the data is complete
}

// finish puts the new data in force.
func (c *dataCopy) finish(twin *keyspace.Space) error {
	u, m := c.up, c.up
	w := m.w
	u.CloseGateAlone(w, c.ctx)
	defer w.OpenAndLeave()
	if c.ctx.Err() != nil {
		c.drop(twin)
		return errNoLink
	}
	if twin != nil {
		c.attach()
		u.Log.Noticef("MASTER <-> REPLICA sync: Swapping active DB with loaded DB")
		u.Space.TakeOver(w, twin)
		u.persist.ForgetDefinitions()
		u.Log.Noticef("MASTER <-> REPLICA sync: Discarding old DB in background")
	}
	u.persist.Loaded = c.loaded
	u.scripts.Lua.Replace(u.persist.Load.Load().Functions)
	u.persist.RestoreIndexes(u.persist.Load.Load().Indexes...)
	h := replication.NewHistory()
	if c.origin.ID != "" {
		h.ID = c.origin.ID
	}
	u.Changes.Restart(h, max(c.origin.Offset, 0))
	u.Changes.Stream.Begin()
	m.Mu.Lock()
	m.change(replication.LinkConnected)
	m.DownSince = 0
	m.Mu.Unlock()
	u.Log.Noticef("MASTER <-> REPLICA sync: Finished with success")
	u.Supervisor("STATUS=MASTER <-> REPLICA sync: Finished with success. Ready to accept connections in read-write mode.")
	u.persist.ChangeLoading(nil)
	return nil
}
