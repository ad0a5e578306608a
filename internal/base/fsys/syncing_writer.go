package fsys

import "vermilion/internal/base/crash"

// syncInterval is the number of bytes that a SyncingWriter writes between two syncs.
const syncInterval = 4 << 20

// A SyncingWriter writes a large file and syncs it at intervals. Otherwise the page cache would fill with dirty pages,
// and the final sync would be long and delay those of other files.
//
// The syncs run in the background, one at a time. Write waits only if the disk has fallen behind by a whole interval.
type SyncingWriter struct {
	file     File
	unsynced int        // bytes written since the last sync began
	syncing  chan error // receives the result of the running sync; nil if there is none
	err      error      // of the first sync that failed
}

// NewSyncingWriter returns a writer for f. The caller must call Wait before it syncs or closes f.
func NewSyncingWriter(f File) *SyncingWriter { return &SyncingWriter{file: f} }

// Write appends b to the file. It may return the error of an earlier sync.
func (w *SyncingWriter) Write(b []byte) (int, error) {
	n, err := w.file.Write(b)
	w.unsynced += n
	if err != nil || w.unsynced < syncInterval {
		return n, err
	}
	if err := w.Wait(); err != nil {
		return n, err
	}
	result := make(chan error, 1)
	w.unsynced, w.syncing = 0, result
	go func() {
		defer crash.Guard()
		result <- w.file.Sync()
	}()
	return n, nil
}

// Wait waits for the running sync, and returns the error of any sync that has failed. In that case the file has lost
// data, although a later sync may succeed. Wait does not sync what has been written since the last sync began.
func (w *SyncingWriter) Wait() error {
	if w.syncing != nil {
		w.err = <-w.syncing
		w.syncing = nil
	}
	return w.err
}
