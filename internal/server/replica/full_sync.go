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

// fullSync replaces the dataset with the master's RDB snapshot. There are three modes, selected by repl-diskless-load:
//
//	disk-based   socket ─> temp-*.rdb ─> keyspace; the file is then renamed to dbfilename
//	diskless     socket ─> keyspace, which is flushed first
//	swapdb       socket ─> a staging keyspace, which then replaces the live one
//
// Only swapdb keeps the old data if loading fails. The other modes leave the keyspace empty, never partially loaded.
func (f *connector) fullSync(o replication.Outcome) (*masterStream, error) {
	rp := f.replicator
	if o.SendSync {
		if err := f.write([]byte("SYNC\r\n")); err != nil {
			rp.Log.Warningf("I/O error writing to MASTER: %s", logfile.Strerror(err))
			return nil, errNoLink
		}
	}
	if !f.setLinkState(replication.LinkSync) {
		return nil, errNoLink
	}
	payload, err := f.readPayloadHeader()
	if err != nil {
		return nil, err
	}
	mode, dir := f.loadMode()
	destination := "to parser"
	if mode == config.DisklessLoadDisabled {
		destination = "to disk"
	}
	if payload.Mark != "" {
		rp.Log.Noticef("MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF %s", destination)
	} else {
		rp.Log.Noticef("MASTER <-> REPLICA sync: receiving %d bytes from master %s", payload.Size, destination)
	}
	rp.Mu.Lock()
	rp.snapshotSize, rp.snapshotRead = payload.Size, 0
	rp.Mu.Unlock()
	sameHistory := o.ID != "" && o.ID == rp.Changes.Stream.State().ID
	c := &snapshotLoad{connector: f, origin: o, async: sameHistory, size: payload.Size}
	switch mode {
	case config.DisklessLoadSwapdb:
		err = c.loadAndSwap(payload.Reader(f))
	case config.DisklessLoadOnEmptyDB, config.DisklessLoadFlushdb:
		err = c.loadFromSocket(payload.Reader(f))
	default:
		err = c.loadViaFile(payload.Reader(f), dir)
	}
	if err != nil {
		return nil, err
	}
	return f.newMasterStream(o.Offset >= 0), nil
}

// readPayloadHeader waits for the header line of the snapshot and parses it.
func (f *connector) readPayloadHeader() (p replication.Payload, err error) {
	for {
		line, err := f.readLine()
		switch {
		case err != nil && listen.IsTimeout(err):
			f.replicator.Log.Warningf("Timeout receiving bulk data from MASTER... If the problem persists try to set " +
				"the 'repl-timeout' parameter in redis.conf to a larger value.")
			return p, errTransfer
		case errors.Is(err, net.ErrClosed): // closed by this server, which has already logged the reason
			return p, errTransfer
		case err != nil:
			f.replicator.Log.Warningf("I/O error reading bulk count from MASTER: %s", logfile.Strerror(err))
			return p, errTransfer
		case line == "": // keepalive: the master is not ready yet
			continue
		case strings.HasPrefix(line, "-"):
			f.replicator.Log.Warningf("MASTER aborted replication with an error: %s", line[1:])
			return p, errNoLink
		}
		p, ok := replication.ParsePayload(line)
		if !ok {
			f.replicator.Log.Warningf("Bad protocol from MASTER, the first byte is not '$' (we received '%s'), are "+
				"you sure the host and port are right?", line)
			return p, errNoLink
		}
		return p, nil
	}
}

// loadMode returns how to load the snapshot, based on repl-diskless-load and on whether the keyspace is empty. It also
// returns the directory for a temporary file.
func (f *connector) loadMode() (mode config.DisklessLoad, dir string) {
	w := f.replicator.w
	w.Enter()
	defer w.Leave()
	mode, dir = f.replicator.Cfg.ReplDisklessLoad, f.replicator.Cfg.Dir()
	if mode != config.DisklessLoadOnEmptyDB {
		return mode, dir
	}
	if f.replicator.Keys() != 0 {
		mode = config.DisklessLoadDisabled
	}
	return mode, dir
}

// snapshotLoad is the transfer and loading of one snapshot from the master.
type snapshotLoad struct {
	*connector
	origin replication.Outcome
	// async is set if the old dataset has the same replication ID as the snapshot. Clients may then keep reading the
	// old dataset during a swapdb load.
	async  bool
	size   int64
	loaded snapshot.Loaded
	db     int // the database selected in the master's stream
}

// loadViaFile stores the snapshot in a temporary file and then loads that file.
func (c *snapshotLoad) loadViaFile(src io.Reader, dir string) error {
	rp, name := c.replicator, fmt.Sprintf("temp-%d.%d.rdb", time.Now().Unix(), os.Getpid())
	file, err := rp.persist.CreateRDB(dir, name, true)
	if err != nil {
		rp.Log.Warningf("Opening the temp file needed for MASTER <-> REPLICA synchronization: %v", err)
		return errNoLink
	}
	defer file.Remove()
	if err := c.store(src, file); err != nil {
		return err
	}
	c.snapshotStored.Store(true)
	if err := c.preserveBeforeFileLoad(filepath.Join(dir, name)); err != nil {
		return err
	}
	if err := c.begin(nil); err != nil {
		return err
	}
	stored, err := rp.FS.OpenFile(filepath.Join(dir, name), os.O_RDONLY, 0)
	if err == nil {
		err = c.load(stored, rp.persist.Loaders)
		stored.Close()
	}
	if err != nil {
		rp.Log.Warningf("Failed trying to load the MASTER synchronization DB from disk: %s", logfile.Strerror(err))
		_ = c.abandon(nil)
		// Return errNoLink, which delays the retry. The transfer itself was complete, so the next load will probably
		// fail too, and each attempt costs the master a snapshot.
		return errNoLink
	}
	c.installFile(file)
	return c.finish(nil)
}

// installFile makes the received file this server's RDB file, unless rdb-del-sync-files applies. It does not need the
// gate while doing so, because no snapshot can start until finish is called.
func (c *snapshotLoad) installFile(file *persistence.File) {
	rp, w := c.replicator, c.replicator.w
	w.Enter()
	name, persistent := rp.Cfg.Dbfilename, rp.persist.PersistenceEnabled()
	drop := rp.Cfg.RdbDelSyncFiles && !persistent
	w.Leave()
	// Without persistence, preserveDataset has not saved the old data. Treat any existing RDB file as one that this
	// server neither loaded nor wrote, so that InstallRDB preserves it if it is much larger than the new file.
	if !persistent {
		rp.persist.KnownFile = persistence.FileIdentity{}
	}
	if drop {
		rp.Log.Noticef("Removing the RDB file obtained from the master. This replica has persistence disabled")
	} else if err := rp.persist.InstallRDB(file, name); err != nil {
		rp.Log.Warningf("Failed trying to rename the temp DB into %s in MASTER <-> REPLICA synchronization: %v",
			name, err)
	}
}

// store copies the snapshot from src to a file and syncs the file.
func (c *snapshotLoad) store(src io.Reader, file *persistence.File) error {
	log, buf := c.replicator.Log, make([]byte, 64<<10)
	for {
		n, err := src.Read(buf)
		if n > 0 {
			if err := file.Write(buf[:n]); err != nil {
				log.Warningf("Write error or short write writing to the DB dump file needed for MASTER <-> REPLICA "+
					"synchronization: %v", err)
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
			log.Warningf("Timeout receiving bulk data from MASTER... If the problem persists try to set the " +
				"'repl-timeout' parameter in redis.conf to a larger value.")
			return errTransfer
		default:
			log.Warningf("I/O error trying to sync with MASTER: %s", connErrorText(err))
			return errTransfer
		}
	}
}

// connErrorText returns the log text for a connection error.
func connErrorText(err error) string {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return "connection lost"
	}
	return logfile.Strerror(err)
}

// logSocketFailure logs why a diskless load failed.
func (c *snapshotLoad) logSocketFailure(err error) {
	c.replicator.Log.Warningf("%s", persistence.CorruptionMessage(err))
	c.replicator.Log.Warningf("Failure loading rdb format from socket, assuming connection error, resuming operation.")
	c.replicator.Log.Warningf("Failed trying to load the MASTER synchronization DB from socket: %s", connErrorText(err))
}

// loadFromSocket loads the snapshot directly into the keyspace.
func (c *snapshotLoad) loadFromSocket(src io.Reader) error {
	if err := c.begin(nil); err != nil {
		return err
	}
	if err := c.load(src, c.replicator.persist.Loaders); err != nil {
		c.logSocketFailure(err)
		return c.abandon(nil)
	}
	return c.finish(nil)
}

// loadAndSwap loads the snapshot into a staging keyspace and then swaps that keyspace in.
func (c *snapshotLoad) loadAndSwap(src io.Reader) error {
	var staging *keyspace.Space
	if err := c.begin(&staging); err != nil {
		return err
	}
	workers := make([]*keyspace.Worker, len(c.replicator.persist.Loaders))
	for i := range workers {
		workers[i] = staging.NewWorker()
	}
	if err := c.load(src, workers); err != nil {
		c.logSocketFailure(err)
		return c.abandon(staging)
	}
	if err := c.preserveDataset(c.loaded.Keys); err != nil {
		_ = c.abandon(staging)
		return err
	}
	return c.finish(staging)
}

// begin puts the server into the loading state. If staging is not nil, begin creates a staging keyspace and stores it
// in *staging. Otherwise it flushes the current data.
func (c *snapshotLoad) begin(staging **keyspace.Space) (err error) {
	rp, w := c.replicator, c.replicator.w
	w.Exclusively(func() {
		rp.persist.CancelBackup("a full synchronization is replacing the dataset")
		if rp.persist.Saving != nil {
			rp.Log.Noticef("Replica is about to load the RDB file received from the master, but there is a pending "+
				"RDB child running. Killing process %d and removing its temp file to avoid any race", os.Getpid())
		}
	})
	defer c.startKeepalive()()
	rp.persist.CloseGateAfterSnapshots(w, c.ctx)
	defer func() {
		closes := rp.persist.PendingAOFCloses()
		w.OpenAndLeave()
		// Wait for the old AOF to close, so that the new AOF can start as soon as the data is loaded.
		for _, end := range closes {
			<-end
		}
	}()
	if c.ctx.Err() != nil || rp.Lifecycle.Exiting.Load() {
		return errNoLink
	}
	if rp.persist.AOF.Enabled() {
		rp.persist.StopAOF()
	}
	if staging != nil {
		if *staging, err = rp.Space.NewStaging(); err != nil {
			rp.Log.Warningf("Can't allocate a temporary keyspace for the master's data: %v", err)
			return errNoLink
		}
	} else {
		c.discardHistory()
		rp.Log.Noticef("MASTER <-> REPLICA sync: Flushing old data")
		c.flush()
	}
	rp.Log.Noticef("MASTER <-> REPLICA sync: Loading DB in memory")
	state := &persistence.Loading{LoadState: engine.LoadState{Began: time.Now()}}
	if staging != nil {
		state.Async, state.Staged = c.async, rp.Hooks.Sections.Stage()
	}
	state.Total.Store(c.size)
	rp.persist.ChangeLoading(state)
	return nil
}

// discardHistory discards the old replication history and disconnects the replicas that depend on it. The gate must be
// held exclusively.
func (c *snapshotLoad) discardHistory() {
	c.replicator.discardCachedMaster()
	c.replicator.replicas.DisconnectAll(c.replicator.w)
	c.replicator.Changes.Stream.FreeBacklog()
}

// flush removes all data. The gate must be held exclusively.
func (c *snapshotLoad) flush() {
	c.replicator.persist.ClearDataset(c.replicator.w, c.replicator.Cfg.ReplicaLazyFlush)
}

// startKeepalive sends the master a newline every second until stop is called, so that the master does not time out the
// link while this replica is busy.
func (c *snapshotLoad) startKeepalive() (stop func()) {
	quit, channel := make(chan struct{}), c.connector
	if c.main != nil {
		channel = c.main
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
				_ = channel.write([]byte("\n")) // the next read reports any connection error
			}
		}
	})
	return func() {
		close(quit)
		pings.Wait()
	}
}

// load parses the snapshot from src, using the given workers.
func (c *snapshotLoad) load(src io.Reader, workers []*keyspace.Worker) error {
	defer c.startKeepalive()()
	state := c.replicator.persist.Load.Load()
	stats, err := c.replicator.persist.LoadFrom(cancelableReader{c, src}, state, workers, persistence.LoadReplica)
	if err != nil {
		return err
	}
	if n, err := src.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		c.replicator.Log.Warningf("Replication stream EOF marker is broken")
		return io.ErrUnexpectedEOF
	}
	c.loaded, c.db = stats, state.Stream.DB
	return nil
}

// cancelableReader is a reader that fails once the server stops replicating from this master.
type cancelableReader struct {
	c   *snapshotLoad
	src io.Reader
}

func (s cancelableReader) Read(p []byte) (int, error) {
	if err := s.c.ctx.Err(); err != nil {
		return 0, err
	}
	return s.src.Read(p)
}

// abandon ends a failed load and discards the partially loaded data.
func (c *snapshotLoad) abandon(staging *keyspace.Space) error {
	w := c.replicator.w
	w.CloseGate()
	defer w.OpenAndLeave()
	c.discard(staging)
	return errTransfer
}

// discard removes the partially loaded data. The gate must be held exclusively.
func (c *snapshotLoad) discard(staging *keyspace.Space) {
	if staging != nil {
		staging.Discard()
		c.replicator.Log.Noticef("MASTER <-> REPLICA sync: Discarding temporary DB in background")
	} else {
		c.flush()
		// The files on disk now hold more data than the empty keyspace. Mark them as not belonging to this server, so
		// that they are preserved under another name instead of being overwritten.
		p := c.replicator.persist
		p.KnownFile, p.AOF.Owned = persistence.FileIdentity{}, false
		c.replicator.Engine.Conditions.Set(engine.DataDiscarded, true)
	}
	// ChangeLoading would restart the AOF, which must stay off until the data is complete
	c.replicator.persist.SetLoading(nil)
}

// finish makes the loaded data live and adopts the master's replication ID and offset.
func (c *snapshotLoad) finish(staging *keyspace.Space) error {
	rp := c.replicator
	w := rp.w
	rp.CloseGateBetweenScripts(w, c.ctx)
	defer w.OpenAndLeave()
	if c.ctx.Err() != nil {
		c.discard(staging)
		return errNoLink
	}
	if staging != nil {
		c.discardHistory()
		rp.Log.Noticef("MASTER <-> REPLICA sync: Swapping active DB with loaded DB")
		rp.Space.ReplaceWith(w, staging)
		rp.persist.Load.Load().Staged.Commit()
		rp.Log.Noticef("MASTER <-> REPLICA sync: Discarding old DB in background")
	}
	rp.persist.Loaded = c.loaded
	h := replication.NewHistory()
	if c.origin.ID != "" {
		h.ID = c.origin.ID
	}
	rp.Changes.Restart(h, max(c.origin.Offset, 0), c.db)
	rp.Changes.Stream.CreateBacklog()
	rp.Mu.Lock()
	rp.setStateLocked(replication.LinkConnected)
	rp.DownSince = 0
	rp.Mu.Unlock()
	rp.Log.Noticef("MASTER <-> REPLICA sync: Finished with success")
	rp.Process.NotifySupervisor("STATUS=MASTER <-> REPLICA sync: Finished with success. " +
		"Ready to accept connections in read-write mode.")
	rp.persist.ChangeLoading(nil)
	return nil
}
