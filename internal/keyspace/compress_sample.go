package keyspace

import (
	"bytes"

	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Dictionaries are trained on a sample of the whole dataset, not on the latest writes. Otherwise each kind of value
// that was written at its own time would get its own dictionary. A snapshot mixes the kinds, so the dataset would then
// be larger after loading, and might not fit.

const (
	sampledKeys      = 16 << 10 // approximate number of keys that are examined for one sample
	maxSampledKeyLen = 1 << 10
)

type sampledKey struct {
	db  *DB
	key Key
}

// resample gives the trainer a uniform sample of the values in place of its own samples, and returns the trainer. It
// returns nil if it finds too few values. w must be inside the gate, and hold no stripe locks.
func (w *Worker) resample() *compress.Trainer {
	share := sampledKeys / float64(max(countKeys(w.s.dbs), 1))
	var keys []sampledKey
	for _, st := range w.s.stripes {
		w.LockStripe(st.index)
		for _, db := range w.s.dbs {
			keys = db.appendSample(w, keys, st, share)
		}
		w.Unlock()
	}
	w.Rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	var sample compress.Trainer
	for _, k := range keys {
		if k.db.observe(w, k.key, &sample) {
			break
		}
	}
	trainer := w.s.compression.codec.Load().trainer
	if !trainer.TakeSamples(&sample) {
		return nil
	}
	return trainer
}

// appendSample examines a share of db's keys in the locked stripe st, and appends those that can be compressed.
func (db *DB) appendSample(w *Worker, sample []sampledKey, st *Stripe, share float64) []sampledKey {
	if db.counts[st.index].tables[keyTable].entries == 0 {
		return sample
	}
	for i := st.index; i < len(db.partitions); i += len(db.s.stripes) {
		keys := &db.partitions[i].keys
		quota := min(keys.Len(), int(share*float64(keys.Len())+w.Rng.Float64()))
		w.refs = w.refs[:0]
		for cursor := uint64(0); len(w.refs) < quota; { // the keys are in the order of their hashes, which is random
			w.refs, cursor = keys.Walk(st.a, cursor, w.refs)
		}
		for _, r := range w.refs[:quota] {
			if e := entry.At(st.a, r); compressible(e) && len(e.Key()) <= maxSampledKeyLen {
				sample = append(sample, sampledKey{db, db.s.Key(bytes.Clone(e.Key()))})
			}
		}
	}
	return sample
}

// observe locks k, and shows its value to t if it still has one. It reports whether t has enough samples.
func (db *DB) observe(w *Worker, k Key, t *compress.Trainer) (full bool) {
	st := db.stripeOf(k)
	w.LockStripe(st.index)
	defer w.Unlock()
	e, _ := db.find(k)
	if e.IsNil() || !compressible(e) {
		return false
	}
	value := types.Flatten(&w.compression.flat, st.a, e)
	return t.Observe(value, len(value))
}
