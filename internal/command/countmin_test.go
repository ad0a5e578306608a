package command

import (
	"bytes"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/object"
)

// TestCountMinAnswers compares the replies with those recorded from Redis 8.0.6 and its module.
func TestCountMinAnswers(t *testing.T) {
	r := newRunner(t)
	for _, test := range []struct{ line, want string }{
		{"CMS.INITBYDIM x 5 5", "+OK|"},
		{"CMS.INCRBY x b 4 e 9 c 8 a 6", "*4|:4|:9|:8|:6|"},
		{"CMS.INITBYDIM z 5 5", "+OK|"},
		{"CMS.INCRBY z b 9 h 9 a 2 c 8", "*4|:9|:9|:2|:10|"},
		{"CMS.INITBYDIM dst 5 5", "+OK|"},
		{"CMS.MERGE dst -1 z WEIGHTS -1", "-CMS: Number of keys must be positive|"},
		{"CMS.MERGE dst x z", "-CMS: invalid numkeys|"},
		{"CMS.MERGE dst 1 z FOO 1", "-CMS: wrong number of keys|"},
		{"CMS.MERGE dst 1 z WEIGHTS", "-CMS: wrong number of keys/weights|"},
		{"CMS.MERGE nokey 0 z", "-CMS: key does not exist|"},
		{"CMS.MERGE dst 2 x nokey", "-CMS: key does not exist|"},
		{"CMS.MERGE dst 2 z x WEIGHTS 2 5", "+OK|"},
		{"CMS.QUERY dst a b c d e f g h", "*8|:34|:56|:90|:0|:45|:0|:0|:18|"},
		{"CMS.INFO dst", "*6|+width|:5|+depth|:5|+count|:191|"},
		{"CMS.INITBYDIM other 6 5", "+OK|"},
		{"CMS.MERGE dst 1 other", "-CMS: width/depth is not equal|"},

		{"CMS.INITBYDIM m 10 3", "+OK|"},
		{"CMS.INITBYPROB m 0 0", "-CMS: key already exists|"},
		{"CMS.INITBYPROB by 0.1 0.001", "+OK|"},
		{"CMS.INFO by", "*6|+width|:20|+depth|:10|+count|:0|"},
		{"CMS.INITBYPROB p 2 0.1", "-CMS: invalid overestimation value|"},
		{"CMS.INITBYDIM p 0 3", "-CMS: invalid width|"},
		{"CMS.INITBYDIM p 100000000000000 100000000000000", "-CMS: invalid init arguments|"},
		{"CMS.INCRBY m a -1", "*1|-CMS: INCRBY underflow|"}, // as in 8.12
		{"CMS.INCRBY m a 1 b", "-ERR wrong number of arguments for 'cms.incrby' command|"},
		{"CMS.INCRBY m a 4294967295 a 4294967295", "*2|:4294967295|-CMS: INCRBY overflow|"}, // as in 8.12
		{"CMS.QUERY m a", "*1|:4294967295|"},
		{"CMS.QUERY nokey a", "-CMS: key does not exist|"},
		{"TYPE m", "+CMSk-TYPE|"},
		{"OBJECT ENCODING m", "$3|raw|"},
		{"SET str x", "+OK|"},
		{"CMS.INFO str", "-" + ErrWrongType + "|"},
		{"APPEND m x", "-" + ErrWrongType + "|"},

		{"COPY m copy", ":1|"},
		{"RENAME copy again", "+OK|"},
		{"CMS.QUERY again a", "*1|:4294967295|"},
	} {
		r.want(test.line, test.want)
	}
}

// An overflow modifies the sketch and is propagated, so replicas and the AOF loader must not treat it as a failure.
func TestCountMinOverflowIsReplayedWithoutError(t *testing.T) {
	for _, migrated := range []bool{false, true} {
		r := newRunner(t)
		r.want("CMS.INITBYDIM m 100 3", "+OK|")
		r.c.MustObey, r.c.Migrated = true, migrated
		r.want("CMS.INCRBY m a 4294967296 b 1", "*2|:4294967295|:1|")
	}
}

// modulePayload returns the DUMP payload of a module value that consists of numbers and a string.
func modulePayload(name string, version int, text []byte, numbers ...uint64) string {
	w := rdb.NewWriter(nil, rdb.WriteOptions{})
	w.Type(rdb.TypeModule2)
	w.Module(name, version, func(to object.Writer) {
		for _, n := range numbers {
			to.Uint(n)
		}
		to.Text(text)
	})
	return string(rdb.AppendFooter(w.Take(), 0, rdb.VersionMin))
}

// A sketch from RedisBloom 8.12 keeps the size of its counters, and is saved in the oldest encoding that can hold it.
func TestCountMinOfVersion1(t *testing.T) {
	for size, count := range map[uint64]string{1: "1", 2: "257", 4: "16843009", 8: "72340172838076673"} {
		r, counters := newRunner(t), bytes.Repeat([]byte{1}, 2*int(size))
		payload := modulePayload("CMSk-TYPE", 1, counters, 2, 1, 5, size)
		r.accepts("RESTORE", "k", "0", payload)
		r.want("CMS.QUERY k item", "*1|:"+count+"|")
		if size == 4 {
			payload = modulePayload("CMSk-TYPE", 0, counters, 2, 1, 5)
		}
		const footerSize = 10
		if got := r.parsed("DUMP", "k").Str; got[:len(got)-footerSize] != payload[:len(payload)-footerSize] {
			t.Errorf("counters of %d bytes: DUMP is %q, want %q", size, got, payload)
		}
		r.want("CMS.INITBYDIM usual 2 1", "+OK|")
		if size == 8 {
			r.want("CMS.MERGE usual 1 k", "-"+errCMSMerge+"|")
			continue
		}
		r.want("CMS.MERGE usual 1 k", "+OK|")
		r.want("CMS.QUERY usual item", "*1|:"+count+"|")
	}
}

// As in Redis 8.12, a change that does not fit leaves the sketch as it was.
func TestCountMinCellSizeAndDecrements(t *testing.T) {
	r := newRunner(t)
	r.want("CMS.INITBYDIM k 10 2 CELL_SIZE 3", "-"+errCMSCellSize+"|")
	r.want("CMS.INITBYDIM k 10 2 CELL_SIZE", "-ERR wrong number of arguments for 'cms.initbydim' command|")
	r.want("CMS.INITBYDIM k 10 2 CELL_SIZE 1", "+OK|")
	r.want("CMS.INCRBY k a 250 a 6 a -251 a -50", "*4|:250|-"+errCMSIncrBy+"|-"+errCMSDecrBy+"|:200|")
	r.want("CMS.INFO k", "*6|+width|:10|+depth|:2|+count|:200|")
	r.want("CMS.INITBYPROB wide 0.1 0.1 cell_size 8", "+OK|")
	r.want("CMS.INCRBY wide a 9223372036854775807 b 1 a -9223372036854775808",
		"*3|:9223372036854775807|-"+errCMSIncrBy+"|-"+errCMSDecrBy+"|")
}
