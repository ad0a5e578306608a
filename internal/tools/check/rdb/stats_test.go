package rdb

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	file "vermilion/internal/persist/rdb"
	"vermilion/internal/storage/listpack"
)

// sample returns a file with keys in two databases.
func sample() []byte {
	var out bytes.Buffer
	w := file.NewWriter(&out, file.WriteOptions{})
	w.Header(file.Info{Version: "7.0.15"})
	w.Function([]byte("#!lua name=l"))
	w.SelectDB(0, 3, 2)
	for i, expire := range []int64{-1, 1000, time.Now().Add(time.Hour / 2).UnixMilli()} {
		k := file.NewKey(fmt.Appendf(nil, "user:%d", i), file.TypeString)
		k.Expire = expire
		w.Key(k)
		w.String([]byte(strings.Repeat("v", 100*i)))
	}
	w.SelectDB(12, 4, 0)
	w.Key(file.NewKey([]byte("set"), file.TypeSet))
	w.Len(3)
	for _, m := range []string{"a", "b", "c"} {
		w.String([]byte(m))
	}
	w.Key(file.NewKey([]byte("hash:\x01"), file.TypeHashListpack))
	w.Blob(listpack.Append(listpack.Append(listpack.New(nil), []byte("f")), []byte("v")))
	w.Key(file.NewKey([]byte("list:l"), file.TypeQuicklist2))
	w.Len(2)
	w.PackedNode(listpack.Append(listpack.Append(listpack.New(nil), []byte("f")), []byte("v")))
	w.PlainNode([]byte("plain"))
	w.Key(file.NewKey([]byte("zset:z"), file.TypeZSet2))
	w.Len(2)
	for i, m := range []string{"a", "b"} {
		w.String([]byte(m))
		w.Score(float64(i))
	}
	if err := w.End(); err != nil {
		panic(err)
	}
	return out.Bytes()
}

func collectSample(t *testing.T, data []byte, o statsOptions) (*stats, error) {
	t.Helper()
	last := int64(0)
	s, err := collect(bytes.NewReader(data), o, func(done int64) { last = done })
	if err == nil && last != int64(len(data)) {
		t.Errorf("progress ended at %d of %d", last, len(data))
	}
	return s, err
}

func TestStats(t *testing.T) {
	data := sample()
	s, err := collectSample(t, data, statsOptions{separator: ":", top: 3})
	if err != nil {
		t.Fatal(err)
	}
	if s.Version != file.Version || !s.Complete || s.FileBytes != int64(len(data)) || s.Functions != 1 || s.Aux["redis-ver"] != "7.0.15" {
		t.Errorf("%+v", s)
	}
	if s.Total.Keys != 7 || s.Total.Elements != 3+1+3+2 || s.Total.Expiring != 2 || s.Total.Expired != 1 {
		t.Errorf("total %+v", s.Total)
	}
	for name, list := range map[string][]namedTotals{"types": s.Types, "encodings": s.Encodings, "dbs": s.DBs, "expiry": s.Expiry, "prefixes": s.Prefixes} {
		var sum totals
		for _, n := range list {
			sum.add(n.totals)
		}
		if sum != s.Total {
			t.Errorf("%s add up to %+v, not %+v", name, sum, s.Total)
		}
	}
	names := func(list []namedTotals) (s string) {
		for _, n := range list {
			s += fmt.Sprintf("%s=%d,", n.Name, n.Keys)
		}
		return s
	}
	if got := names(s.DBs); got != "0=3,12=4," {
		t.Errorf("dbs %s", got)
	}
	if got := names(s.Expiry); got != "expired=1,within an hour=1,never=5," {
		t.Errorf("expiry %s", got)
	}
	if got := names(s.Prefixes); !strings.HasPrefix(got, "user:=3,") || !strings.Contains(got, "=1,") || len(s.Prefixes) != 5 {
		t.Errorf("prefixes %s", got)
	}
	if len(s.Biggest) != 3 || s.Biggest[0].Key != "user:2" || s.Biggest[1].Key != "user:1" || s.Biggest[2].Bytes > s.Biggest[1].Bytes {
		t.Errorf("biggest %+v", s.Biggest)
	}
}

// TestBiggest compares the list of biggest keys with a full sort.
func TestBiggest(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, top := range []int{0, 1, 5, 100} {
		s := &stats{opt: statsOptions{top: top}}
		var sizes []uint64
		for range 60 {
			size := uint64(r.IntN(30))
			sizes = append(sizes, size)
			s.addBigKey(&file.Record{}, size)
		}
		if len(s.Biggest) != min(top, len(sizes)) {
			t.Fatalf("top %d: %d keys", top, len(s.Biggest))
		}
		for i, k := range s.Biggest {
			larger := 0
			for _, size := range sizes {
				if size > k.Bytes {
					larger++
				}
			}
			if larger > i || (i > 0 && s.Biggest[i-1].Bytes < k.Bytes) {
				t.Errorf("top %d: key at rank %d has %d bytes, but %d keys are larger", top, i, k.Bytes, larger)
			}
		}
	}
}

// run runs the tool and returns its output and errors.
func run(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	dir := t.TempDir()
	var files [2]*os.File
	for i := range files {
		f, err := os.Create(filepath.Join(dir, fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files[i] = f
	}
	code = Main("redis-check-rdb", args, files[0], files[1])
	var texts [2]string
	for i := range files {
		b, err := os.ReadFile(files[i].Name())
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = string(b)
	}
	return texts[0], texts[1], code
}

func TestStatsFailsIfTheReportCannotBeWritten(t *testing.T) {
	name := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(name, sample(), 0o644); err != nil {
		t.Fatal(err)
	}
	readOnly, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	if code := Main("redis-check-rdb", []string{"--stats", name}, readOnly, readOnly); code != 1 {
		t.Errorf("exit code %d, want 1", code)
	}
}

func TestStatsCommand(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f.rdb")
	data := sample()
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	text, stderr, code := run(t, "--stats", name)
	if code != 0 || stderr != "" {
		t.Fatalf("%d %s", code, stderr)
	}
	for _, want := range []string{fmt.Sprint("RDB version ", file.Version), "redis-ver: 7.0.15", "user:", `"hash:\x01"`, "biggest keys", "quicklist-v2"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	text, _, code = run(t, "--stats", "--json", "--prefix-separator", "s", "--top", "1", name)
	var s stats
	if err := json.Unmarshal([]byte(text), &s); err != nil || code != 0 {
		t.Fatalf("%d %v in %s", code, err, text)
	}
	if len(s.Biggest) != 1 || s.Total.Keys != 7 || s.Prefixes[0].Name != "us" {
		t.Errorf("%+v", s)
	}
	// The statistics cover everything before the corruption.
	if err := os.WriteFile(name, data[:len(data)-12], 0o600); err != nil {
		t.Fatal(err)
	}
	text, stderr, code = run(t, "--stats", "--json", name)
	if err := json.Unmarshal([]byte(text), &s); err != nil || code != 1 || s.Complete || s.Total.Keys != 6 || !strings.Contains(stderr, "RDB offset") {
		t.Errorf("%d, %v, %+v, %s", code, err, s.Total, stderr)
	}
	for _, args := range [][]string{{"--stats"}, {"--stats", "--top"}, {"--stats", "--top", "-1", name}, {"--stats", "--prefix-separator"}, {"--stats", "--nonsense", name}, {"--stats", name, name},
		{"--stats", name + ".missing"}, {}, {name, name}} {
		if _, stderr, code := run(t, args...); code != 1 || stderr == "" {
			t.Errorf("%q: %d %q", args, code, stderr)
		}
	}
}

// TestPreamble checks an RDB file that is followed by commands.
func TestPreamble(t *testing.T) {
	data := sample()
	var out strings.Builder
	end, err := Check(&out, "appendonly.aof", strings.NewReader(string(data)+"*1\r\n$4\r\nPING\r\n"), func(int64) {})
	if err != nil || end != int64(len(data)) || !strings.Contains(out.String(), "RDB looks OK!") {
		t.Errorf("%d of %d, %v, %s", end, len(data), err, out.String())
	}
	out.Reset()
	if _, err := Check(&out, "appendonly.aof", bytes.NewReader(data[:50]), func(int64) {}); err == nil || !strings.Contains(out.String(), "RDB ERROR DETECTED") {
		t.Errorf("%v %s", err, out.String())
	}
}

// The server refuses a file in which a database has a key twice.
func TestDuplicateKey(t *testing.T) {
	const key, otherDB = "\x00\x01k\x01v", "\xfe\x01"
	for keys, valid := range map[string]bool{key + key: false, key + otherDB + key: true} {
		var out strings.Builder
		_, err := Check(&out, "f.rdb", strings.NewReader("REDIS0010"+keys+noChecksum), func(int64) {})
		if valid != (err == nil) || (!valid && !strings.Contains(out.String(), "Reading key 'k'")) {
			t.Errorf("%q: %v\n%s", keys, err, &out)
		}
	}
}

// A hash counts under "subexpires" if it has a field with a TTL, in either encoding.
func TestSubexpires(t *testing.T) {
	var data bytes.Buffer
	w := file.NewWriter(&data, file.WriteOptions{})
	w.Header(file.Info{Version: "8.8.0"})
	for _, expiry := range []string{"4000000000000", "0"} {
		pack := listpack.New(nil)
		for _, text := range []string{"field", "value", expiry} {
			pack = listpack.Append(pack, []byte(text))
		}
		w.Key(file.NewKey([]byte("small:"+expiry), file.TypeHashPackTTL))
		w.TimeMs(4000000000000) // the earliest expiry
		w.Blob(pack)
	}
	w.Key(file.NewKey([]byte("large"), file.TypeHashTTL))
	w.TimeMs(4000000000000)
	w.Len(1) // fields
	w.Len(1) // the field expires at the earliest expiry
	w.String([]byte("field"))
	w.String([]byte("value"))
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if _, err := Check(&out, "f.rdb", &data, func(int64) {}); err != nil || !strings.Contains(out.String(), " 2 subexpires") {
		t.Errorf("%v\n%s", err, &out)
	}
}

// stringFile returns a file with n strings that expire at the given time.
func stringFile(t *testing.T, n int, expire int64, value func(i int) []byte) []byte {
	var data bytes.Buffer
	w := file.NewWriter(&data, file.WriteOptions{})
	w.Header(file.Info{Version: "8.8.0"})
	for i := range n {
		k := file.NewKey(fmt.Append(nil, i), file.TypeString)
		k.Expire = expire
		w.Key(k)
		w.String(value(i))
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func TestEstimate(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	noise := func(int) []byte {
		b := make([]byte, 4000)
		random.Read(b)
		return b
	}
	common := noise(0)
	half := func(int) []byte { return append(noise(0)[:2000], common[:2000]...) }
	for _, c := range []struct {
		name   string
		n      int
		expire int64
		value  func(int) []byte
		saved  float64 // bytes per value
	}{
		{"random", 300, -1, noise, 0},
		{"expired", 300, 1000, half, 0},
		{"too few to train", 5, -1, func(int) []byte { return make([]byte, 4000) }, 4000},
		{"less than a round of samples", 200, -1, half, 1850},
		{"sampled", exactBytes / 4000 * 3 / 2, -1, half, 2000},
	} {
		s, err := collectSample(t, stringFile(t, c.n, c.expire, c.value), statsOptions{separator: ":"})
		got := float64(s.Saving.SavedBytes) / float64(c.n)
		if err != nil || got < 0.9*c.saved || got > 1.1*c.saved {
			t.Errorf("%s: %v, %+v, want %v bytes per value", c.name, err, s.Saving, c.saved)
		}
		var text strings.Builder
		s.report(&text)
		if strings.Contains(text.String(), "would save about") != (c.saved > 0) {
			t.Errorf("%s:\n%s", c.name, &text)
		}
	}
}
