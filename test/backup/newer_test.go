package backup

import (
	"bytes"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/search/rdbimport"
	"vermilion/internal/storage/object"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// The commands are written by hand from the published changes of Redis 8.12. A replica applies them.
func TestStreamOfRedis812(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1,
			"MULTI", "BITCONVERT bits", "SETBIT bits 7 1", "EXEC", "BITCONVERT bits", "BITROAROP NOT inverse bits",
			"CMS.INITBYDIM sketch 10 2 CELL_SIZE 1", "CMS.INCRBY sketch a 5 a -1 a 255 a -9",
			"JSON.SET doc $ {}", "JSON.SET doc $.a.b [1,2]",
			"_FT.CREATE index LANGUAGE malay SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 "+
				"COMPRESSION SQ8 TRAINING_THRESHOLD 0")
		if r := s.into(v); len(r.Warnings) != 1 {
			t.Errorf("got the warnings %q, want one about JSON paths", r.Warnings)
		}
		oracle.Want(t, v.c, "7", "BITCOUNT", "inverse")
		oracle.Want(t, v.c, "4", "CMS.QUERY", "sketch", "a")
		oracle.Want(t, v.c, "2", "JSON.ARRLEN", "doc", ".a.b")
		v.c.Must(t, "FT.INFO", "index")
	})
}

func TestUnreadableIndexFailsRestore(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const opModuleAux, afterKeys, futureVersion = 247, 2, 99
		var file bytes.Buffer
		w := rdb.NewWriter(&file, rdb.WriteOptions{})
		w.Header(rdb.Info{Version: "99.0.0"})
		w.Append(append(w.Take(), opModuleAux))
		w.Module(rdbimport.IndexesType, futureVersion, func(to object.Writer) {
			to.Uint(afterKeys)
			to.Uint(1) // the number of indexes
		})
		check(t, w.End())
		s, v := newScript(t), newViewer(t, tooltest.Ours(t))
		base := format.Base{Shard: format.Single, Position: format.Position{ID: idOf(format.Single)}, Time: s.start}
		_, err := s.writer.PutBase(t.Context(), base, &file)
		check(t, err)
		s.tips[format.Single] = format.TimedOffset{Time: s.start}
		s.log(format.Single, 1, "SET k 1")

		wantRefusalWith(t, v.restore(s.repository), "unsupported encoding version 99")
		_, err = s.do("verify")
		wantRefusal(t, "verify", err)
		s.into(v, "--match", "*")
		v.wantCounters(t, counters{"k": 1})
	})
}

func TestWritesWithAnotherMeaningInRedis812(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		var file bytes.Buffer
		w := rdb.NewWriter(&file, rdb.WriteOptions{})
		w.Header(rdb.Info{Version: "8.12.0"})
		check(t, w.End())
		s, v := newScript(t), newViewer(t, tooltest.Ours(t))
		base := format.Base{Shard: format.Single, Position: format.Position{ID: idOf(format.Single)}, Time: s.start}
		_, err := s.writer.PutBase(t.Context(), base, &file)
		check(t, err)
		s.tips[format.Single] = format.TimedOffset{Time: s.start}
		s.log(format.Single, 1, "CMS.INITBYDIM sketch 10 2", "CMS.INCRBY sketch a 5 a 4294967295",
			"JSON.SET doc $ {}", "JSON.MSET doc $.a 1 doc $.b.c 2")

		const option = "--json-auto-create-deep-paths"
		wantRefusalWith(t, v.restore(s.repository), option)
		_, err = s.do("verify")
		wantRefusal(t, "verify", err)
		for setting, members := range map[string]string{"no": "1", "yes": "2"} {
			_, err = s.do("verify", option, setting)
			check(t, err)
			s.into(v, "--replace", option, setting)
			oracle.Want(t, v.c, members, "JSON.OBJLEN", "doc")
			oracle.Want(t, v.c, "5", "CMS.QUERY", "sketch", "a")
		}
	})
}
