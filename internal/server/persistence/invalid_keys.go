package persistence

import (
	"errors"
	"sync/atomic"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
)

// skipInvalidKeysHint is logged when an invalid key aborts a load.
const skipInvalidKeysHint = "To load the other keys of a file on disk, copy it to a safe place and start the " +
	"server once " +
	"with --rdb-skip-invalid-keys yes."

// isInvalidKey reports whether a load error concerns a single key, in which case rdb-skip-invalid-keys may help.
func isInvalidKey(err error) bool {
	if errors.Is(err, snapshot.ErrDuplicateKey) {
		return true
	}
	var invalid *snapshot.KeyError
	return errors.As(err, &invalid) && !errors.Is(err, snapshot.ErrFull) && !errors.Is(err, rdb.ReasonEOF)
}

// invalidKeys logs and counts the keys that are skipped because of rdb-skip-invalid-keys while one file is loaded.
type invalidKeys struct {
	log   *logfile.Logger
	count atomic.Int64
}

// handler returns the value for [snapshot.LoadOptions.Invalid].
func (k *invalidKeys) handler(skip bool) func(*snapshot.KeyError) {
	if !skip {
		return nil
	}
	return func(err *snapshot.KeyError) {
		k.count.Add(1)
		k.log.Warningf("Skipping an invalid key: %v", err)
	}
}

// finish is called after a successful load. If keys were skipped, it logs how many, and makes sure that replicas cannot
// resynchronize partially with this server.
func (k *invalidKeys) finish(state *Loading) {
	skipped := k.count.Load()
	if skipped == 0 {
		return
	}
	state.Stream.ID = "" // replicas may still have the skipped keys, so force a full synchronization
	k.log.Warningf("Skipped %d invalid keys. Run SAVE, and BGREWRITEAOF if appendonly is yes; "+
		"then restart without rdb-skip-invalid-keys.", skipped)
}
