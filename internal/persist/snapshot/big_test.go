package snapshot

import (
	"bytes"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/object"
	"vermilion/internal/testutil/campaign"
)

// pacedSaver is a sink that lets a test change the data between any two steps.
type pacedSaver struct {
	*Saver
	between func()
	file    []byte
}

func (p *pacedSaver) BetweenSteps() bool {
	p.between()
	return p.Drain(p.write) == nil
}

func (p *pacedSaver) Direct(visit func()) bool { return p.WriteDirect(p.write, visit) == nil }

func (p *pacedSaver) write(b []byte) error {
	p.file = append(p.file, b...)
	return nil
}

// bigFile returns a file with small values and with large values of every type that is saved incrementally.
func bigFile(t *testing.T) (file []byte, want data) {
	w := newWriter()
	const n = 6000
	member := func(i int) string { return fmt.Sprintf("%d and some more bytes to make it long", i) }
	for db := range 2 {
		var list, hash, zset []string
		for i := range n {
			list = append(list, member(i))
			hash = append(hash, fmt.Sprintf("%s=%d@0", member(i), i))
			zset = append(zset, fmt.Sprintf("%s=%v", member(i), float64(i)))
		}
		for _, typ := range []rdb.Type{rdb.TypeList, rdb.TypeSet, rdb.TypeHash, rdb.TypeZSet2} {
			w.key(db, "big "+typ.Kind().String(), typ, later, map[rdb.Type][]string{
				rdb.TypeList: list, rdb.TypeSet: list, rdb.TypeHash: hash, rdb.TypeZSet2: zset}[typ]...)
			w.Len(n)
			for i := range n {
				w.String([]byte(member(i)))
				switch typ {
				case rdb.TypeHash:
					w.String(fmt.Append(nil, i))
				case rdb.TypeZSet2:
					w.Score(float64(i))
				}
			}
			for i := range 100 {
				text(w, db, fmt.Sprint(typ.Kind(), " ", i), strings.Repeat("x", i), -1)
			}
		}
		cells := bytes.Repeat([]byte("cell"), 50000)
		w.key(db, "big module", rdb.TypeModule2, later, "CMSk-TYPE 0", fmt.Sprintf("%016x", bits.ReverseBytes64(50000)),
			fmt.Sprintf("%016x", bits.ReverseBytes64(1)), fmt.Sprintf("%016x", bits.ReverseBytes64(7)), fmt.Sprintf("%x", cells))
		w.Module("CMSk-TYPE", 0, func(to object.Writer) {
			to.Uint(50000)
			to.Uint(1)
			to.Uint(7)
			to.Text(cells)
		})
		text(w, db, "long", strings.Repeat("0123456789", 50000), -1)
	}
	return w.file(t), w.data
}

// TestBigValuesWhileOthersChange writes and deletes small and large keys in several databases between the steps of a
// snapshot. The file must hold the data as of the snapshot's start.
func TestBigValuesWhileOthersChange(t *testing.T) {
	file, want := bigFile(t)
	for seed := range campaign.Seeds(t, 20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		cfg := config.Defaults()
		cfg.Rdbcompression = seed%2 == 0
		space, list := newSpace(t, cfg, 4, 2)
		if _, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list}); err != nil {
			t.Fatal(err)
		}
		walker, other := list[0], list[1]
		walker.CloseGate()
		saver := NewSaver(space, walker, cfg, rdb.Info{}, Options(cfg, rdb.Version))
		p := &pacedSaver{Saver: saver, between: func() { change(space, other, rng) }}
		walk := space.BeginSnapshot(p)
		walker.OpenAndLeave()
		if !walk.Walk(walker) {
			t.Fatal("the snapshot ended early")
		}
		walk.End(walker)
		if err := p.End(p.write); err != nil {
			t.Fatal(err)
		}
		if p.Written() != p.Total() || p.Total() != int64(len(want)) {
			t.Errorf("%d keys written of %d, want %d", p.Written(), p.Total(), len(want))
		}
		got, _ := contents(t, p.file)
		if d := difference(got, want); d != "" {
			t.Errorf("seed %d: %s", seed, d)
		}
	}
}

// change deletes or overwrites a random key.
func change(space *keyspace.Space, w *keyspace.Worker, rng *rand.Rand) {
	db := space.DB(rng.IntN(3))
	kinds := []string{"list", "set", "hash", "zset"}
	name := fmt.Sprint(kinds[rng.IntN(4)], " ", rng.IntN(100))
	switch rng.IntN(40) {
	case 0:
		name = "big " + append(kinds, "module")[rng.IntN(5)]
	case 1:
		name = "long"
	}
	k := space.Key([]byte(name))
	w.Enter()
	defer w.Leave()
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	if rng.IntN(2) == 0 {
		db.Delete(w, k, rng.IntN(2) == 0)
	} else {
		db.SetString(w, k, []byte("changed"), keyspace.NoExpiry)
	}
}
