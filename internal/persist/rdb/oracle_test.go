package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/storage/listpack"
	"vermilion/internal/testutil/oracletest"
)

// fill creates keys of every type and encoding on the real server, in two databases.
func fill(s *oracletest.Server) {
	do := func(line string) { s.Do(strings.Fields(line)...) }
	for i, v := range []string{"0", "-1", "127", "128", "-129", "32768", "-32769", "2147483648", "9223372036854775807", "12345678901", "007", " 1", "", "a", strings.Repeat("a", 20),
		strings.Repeat("a", 21), strings.Repeat("abcdefgh", 5000), randomText(100), randomText(100_000), strings.Repeat("x", 300_000) + randomText(50)} {
		s.Do("SET", fmt.Sprint("string", i), v)
		s.Do("RPUSH", "list", v)
		s.Do("RPUSH", "listlong", strings.Repeat(v, 3))
		s.Do("SADD", "set", v)
		s.Do("HSET", "hash", v, v+v)
		s.Do("HSET", "hash"+fmt.Sprint(i), "f", v, "g"+v, "1")
		s.Do("ZADD", "zset", fmt.Sprint(float64(i)/3), v)
		s.Do("ZADD", "zset"+fmt.Sprint(i), fmt.Sprint(i), v, "inf", "x", "-inf", "y", "1.5", "z")
	}
	for i := range 1000 {
		pipeline := []string{
			fmt.Sprintf("SADD intset16 %d", i%100),
			fmt.Sprintf("SADD intset32 %d", i%400*70000),
			fmt.Sprintf("SADD intset64 %d", i%10-5<<40),
			fmt.Sprintf("SADD bigset m%d", i),
			fmt.Sprintf("HSET bighash f%d %d", i, i),
			fmt.Sprintf("ZADD bigzset %d m%d", i%50, i),
			fmt.Sprintf("RPUSH biglist %d element%d", i, i),
			fmt.Sprintf("XADD stream %d-1 f %d g v%d", i+1, i, i),
			fmt.Sprintf("XADD stream2 %d-1 f%d x", i+1, i),
		}
		for _, line := range pipeline {
			s.Send(strings.Fields(line)...)
		}
		for range pipeline {
			s.Receive()
		}
	}
	for _, line := range []string{"XDEL stream 3-1 500-1", "XGROUP CREATE stream g 0", "XGROUP CREATE stream h $", "XREADGROUP GROUP g alice COUNT 5 STREAMS stream >",
		"XREADGROUP GROUP g bob COUNT 5 STREAMS stream >", "XACK stream g 2-1", "XADD stream3 1-1 a b", "XDEL stream3 1-1", "PEXPIREAT string0 4000000000123", "EXPIREAT hash 4000000000",
		"SELECT 5", "SET other db"} {
		do(line)
	}
	s.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)")
	do("SELECT 0")
}

func randomText(n int) string {
	r := rand.New(rand.NewPCG(uint64(n), 1))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return string(b)
}

// queryValue reads a value from the server, in the collector's text form.
func queryValue(t *testing.T, s *oracletest.Server, name string) []string {
	t.Helper()
	var parts []string
	pairs := func(e []oracletest.Reply, format func(a, b string) string) {
		for i := 0; i < len(e); i += 2 {
			parts = append(parts, format(e[i].Text, e[i+1].Text))
		}
		sort.Strings(parts)
	}
	switch kind := s.Do("TYPE", name).Text; kind {
	case "string":
		parts = []string{s.Do("GET", name).Text}
	case "list":
		for _, e := range s.Do("LRANGE", name, "0", "-1").Elems {
			parts = append(parts, e.Text)
		}
	case "set":
		for _, e := range s.Do("SMEMBERS", name).Elems {
			parts = append(parts, e.Text)
		}
		sort.Strings(parts)
	case "hash":
		pairs(s.Do("HGETALL", name).Elems, func(a, b string) string { return a + "=" + b })
	case "zset":
		pairs(s.Do("ZRANGE", name, "0", "-1", "WITHSCORES").Elems, func(a, b string) string {
			f, err := strconv.ParseFloat(b, 64)
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprintf("%s=%v", a, f)
		})
	default:
		t.Fatalf("%s has unexpected kind %s", name, kind)
	}
	return parts
}

func keyNames(s *oracletest.Server) (names []string) {
	for _, e := range s.Do("KEYS", "*").Elems {
		names = append(names, e.Text)
	}
	sort.Strings(names)
	return names
}

func saved(t *testing.T, s *oracletest.Server) []byte {
	t.Helper()
	if r := s.Do("SAVE"); r.Text != "OK" {
		t.Fatal(r)
	}
	file, err := os.ReadFile(filepath.Join(s.Do("CONFIG", "GET", "dir").Elems[1].Text, "dump.rdb"))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// TestReadsOracle reads files of the real servers, written with and without compression and checksum.
func TestReadsOracle(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	for _, server := range []string{oracletest.Redis7, oracletest.Redis8, oracletest.Valkey9} {
		t.Run(server, func(t *testing.T) { readsOracle(t, oracletest.StartReal(t, server, "--list-max-listpack-size", "128")) })
	}
}

func readsOracle(t *testing.T, s *oracletest.Server) {
	fill(s)
	for _, c := range []struct{ compression, policy string }{{"yes", "noeviction"}, {"no", "allkeys-lru"}, {"yes", "allkeys-lfu"}} {
		s.Do("CONFIG", "SET", "rdbcompression", c.compression, "maxmemory-policy", c.policy)
		keys, others := readEveryWay(t, saved(t, s))
		names := keyNames(s)
		if len(names)+1 != len(keys) {
			t.Errorf("%d keys, want %d", len(keys), len(names)+1)
		}
		for _, name := range names {
			k := keys["0/"+name]
			if strings.HasPrefix(name, "stream") {
				checkStream(t, s, name, k.value)
				continue
			}
			if want := queryValue(t, s, name); !slices.Equal(k.value, want) {
				t.Errorf("%s is %.200q, want %.200q", name, k.value, want)
			}
			if want := s.Do("PEXPIRETIME", name).Text; fmt.Sprint(k.record.Expire) != want {
				t.Errorf("%s expires at %d, want %s", name, k.record.Expire, want)
			}
			if (k.record.Idle >= 0) != (c.policy == "allkeys-lru") || (k.record.Freq >= 0) != (c.policy == "allkeys-lfu") {
				t.Errorf("%s: idle %d, freq %d under %s", name, k.record.Idle, k.record.Freq, c.policy)
			}
		}
		if got := keys["5/other"].value; fmt.Sprint(got) != "[db]" {
			t.Errorf("key other = %q, want [db]", got)
		}
		if !strings.Contains(fmt.Sprint(others), "#!lua name=lib") || !strings.Contains(fmt.Sprint(others), "-ver ") {
			t.Errorf("got records %q, want a library and a version field", others)
		}
	}
}

// TestExpiringFieldsAgainstRedis reads hashes with field expiry, in listpack and hash table encodings, as written by Redis 8
// and Valkey 9.
func TestExpiringFieldsAgainstRedis(t *testing.T) {
	for _, server := range []string{oracletest.Redis8, oracletest.Valkey9} {
		s := oracletest.StartReal(t, server)
		want := map[string]string{}
		for name, fields := range map[string]int{"small": 3, "large": 1000} {
			var parts []string
			for i := range fields {
				field, part := fmt.Sprint("f", i), fmt.Sprintf("f%d=%d", i, i)
				s.Do("HSET", name, field, fmt.Sprint(i))
				if i%3 != 0 {
					at := fmt.Sprint(4000000000000 - i)
					s.Do("HPEXPIREAT", name, at, "FIELDS", "1", field)
					part += "@" + at
				}
				parts = append(parts, part)
			}
			sort.Strings(parts)
			want["0/"+name] = fmt.Sprint(parts)
		}
		keys, _ := readEveryWay(t, saved(t, s))
		for name, want := range want {
			if got := fmt.Sprint(keys[name].value); got != want {
				t.Errorf("%s: %s is %.300s, want %.300s", server, name, got, want)
			}
		}
	}
}

// checkStream compares a decoded stream with XINFO STREAM FULL.
func checkStream(t *testing.T, s *oracletest.Server, name string, got []string) {
	t.Helper()
	info := s.Do("XINFO", "STREAM", name, "FULL", "COUNT", "0").Elems
	field := func(name string) oracletest.Reply {
		for i := 0; i < len(info); i += 2 {
			if info[i].Text == name {
				return info[i+1]
			}
		}
		t.Fatalf("%s is missing", name)
		return oracletest.Reply{}
	}
	id := func(text string) string { return "{Ms:" + strings.Replace(text, "-", " Seq:", 1) + "}" }
	want := fmt.Sprintf("info {Length:%s Last:%s Old:false First:%s MaxDeleted:%s Added:%s}", field("length").Text, id(field("last-generated-id").Text),
		id(field("recorded-first-entry-id").Text), id(field("max-deleted-entry-id").Text), field("entries-added").Text)
	count := map[string]int{}
	for _, part := range got {
		word, _, _ := strings.Cut(part, " ")
		count[word]++
		if word == "info" && part != want {
			t.Errorf("%s: got %s, want %s", name, part, want)
		}
	}
	groups := field("groups").Elems
	if count["group"] != len(groups) || fmt.Sprint(count["pack"]) != field("radix-tree-keys").Text {
		t.Errorf("%s: %v; %d groups, %s listpacks", name, count, len(groups), field("radix-tree-keys").Text)
	}
	if name == "stream" && (count["pending"] != 9 || count["owned"] != 9 || count["consumer"] != 2) {
		t.Errorf("%s: %v", name, count)
	}
}

// rewrite writes a decoded value in the encoding that Redis 7.0 would use for it.
func rewrite(w *Writer, r *Record, v []string, pack []byte) {
	w.Key(Key{Name: r.Name, Type: r.Type, Expire: r.Expire, Idle: r.Idle, Freq: r.Freq})
	writeValue(w, r.Type, v, pack)
}

func writeValue(w *Writer, t Type, v []string, blob []byte) {
	switch t {
	case TypeString:
		w.String([]byte(v[0]))
	case TypeSetIntset, TypeHashListpack, TypeZSetListpack:
		w.Blob(blob)
	case TypeQuicklist2:
		w.Len(uint64(len(v)))
		for i, e := range v {
			if i%2 == 0 {
				w.PackedNode(listpack.Append(listpack.New(nil), []byte(e)))
			} else {
				w.PlainNode([]byte(e))
			}
		}
	case TypeSet:
		w.Len(uint64(len(v)))
		for _, e := range v {
			w.String([]byte(e))
		}
	case TypeHash, TypeZSet2:
		w.Len(uint64(len(v)))
		for _, e := range v {
			i := strings.LastIndexByte(e, '=')
			if t == TypeHash {
				i = strings.IndexByte(e, '=')
			}
			w.String([]byte(e[:i]))
			if t == TypeHash {
				w.String([]byte(e[i+1:]))
				continue
			}
			f, _ := strconv.ParseFloat(e[i+1:], 64)
			w.Score(f)
		}
	}
}

// blobOf is a Visitor that keeps a blob.
type blobOf struct {
	Ignore
	b []byte
}

func (v *blobOf) Listpack(b []byte) error { v.b = bytes.Clone(b); return nil }
func (v *blobOf) Intset(b []byte) error   { v.b = bytes.Clone(b); return nil }

// TestOracleReads checks that the real server loads a file from this package with all values intact.
func TestOracleReads(t *testing.T) {
	s := oracletest.Start(t)
	fill(s)
	s.Do("DEL", "stream", "stream2", "stream3")
	file := saved(t, s)
	for _, o := range []WriteOptions{
		{Version: VersionMin}, {Version: VersionMin, Compress: true}, {Version: VersionMin, NoChecksum: true, Compress: true},
	} {
		dir := t.TempDir()
		var out bytes.Buffer
		w := NewWriter(&out, o)
		w.Header(Info{Version: "7.0.15", Ctime: 1e9, UsedMem: 1e6, Repl: true, ReplID: strings.Repeat("a", 40), ReplOffset: 7})
		r := NewReader(bytes.NewReader(file), ReadOptions{MaxBuffered: math.MaxInt32})
		for {
			rec, err := r.Next()
			if err != nil {
				break
			}
			switch rec.Kind {
			case RecordFunction:
				w.Function(rec.Aux)
			case RecordResizeDB:
				w.SelectDB(int(rec.DB), rec.Keys, rec.Expires)
			case RecordKey:
				c, blob := newCollector(rec.Type.Kind()), blobOf{}
				if err := r.Value(c); err != nil {
					t.Fatal(err)
				}
				if err := r.Value(&blob); err != nil {
					t.Fatal(err)
				}
				rewrite(w, rec, c.result(), blob.b)
			}
		}
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
		if int64(out.Len()) != w.Size() {
			t.Errorf("Size = %d, want %d", w.Size(), out.Len())
		}
		if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), out.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		loaded := oracletest.Start(t, "--dir", dir, "--sanitize-dump-payload", "yes")
		if a, b := keyNames(s), keyNames(loaded); fmt.Sprint(a) != fmt.Sprint(b) {
			t.Fatalf("%+v: keys %q, want %q", o, b, a)
		}
		for _, name := range keyNames(s) {
			if a, b := queryValue(t, s, name), queryValue(t, loaded, name); fmt.Sprintf("%q", a) != fmt.Sprintf("%q", b) {
				t.Errorf("%+v: %s is %.200q, want %.200q", o, name, b, a)
			}
			a, b := s.Do("DEBUG", "DIGEST-VALUE", name), loaded.Do("DEBUG", "DIGEST-VALUE", name)
			if fmt.Sprint(a) != fmt.Sprint(b) {
				t.Errorf("%+v: digest of %s is %v, want %v", o, name, b, a)
			}
			if a, b := s.Do("PEXPIRETIME", name).Text, loaded.Do("PEXPIRETIME", name).Text; a != b {
				t.Errorf("%+v: %s expires at %s, want %s", o, name, b, a)
			}
		}
	}
}

// TestDumpIsOracles compares payloads byte for byte with the real server's DUMP, for types whose encoding is
// deterministic. Compressed strings differ.
func TestDumpIsOracles(t *testing.T) {
	s := oracletest.StartReal(t, oracletest.Redis7, "--rdbcompression", "no")
	fill(s)
	w := NewWriter(nil, WriteOptions{})
	compared := 0
	for _, name := range keyNames(s) {
		dump := []byte(s.Do("DUMP", name).Text)
		value, version, err := VerifyPayload(dump, false)
		if err != nil || version != VersionMin {
			t.Fatalf("%s: version %d, %v", name, version, err)
		}
		d, blob := Decoder{}, blobOf{}
		typ, err := PayloadType(value, version)
		if err != nil {
			t.Fatal(err)
		}
		c := newCollector(typ.Kind())
		if err := d.Payload(value, version, c); err != nil {
			t.Fatal(err)
		}
		if err := d.Payload(value, version, &blob); err != nil {
			t.Fatal(err)
		}
		if (blob.b == nil && typ != TypeString) || typ == TypeQuicklist2 {
			continue
		}
		w.Append(nil)
		w.Type(typ)
		writeValue(w, typ, c.result(), blob.b)
		if got := AppendFooter(w.Take(), 0, VersionMin); !bytes.Equal(got, dump) {
			t.Errorf("%s: %x, want %x", name, got, dump)
		}
		compared++
	}
	if compared < 20 {
		t.Errorf("only %d payloads compared", compared)
	}
}

// TestCompressionBesideOracle exchanges compressed strings with the real server, and compares their sizes. The records
// are this package's source code.
func TestCompressionBesideOracle(t *testing.T) {
	s := oracletest.StartReal(t, oracletest.Redis7)
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var text []byte
	for _, name := range names {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, source...)
	}
	var log []byte
	for rng := rand.New(rand.NewPCG(1, 2)); len(log) < 200_000; {
		log = fmt.Appendf(log, "10.0.%d.%d GET /api/v1/items/%d 200 %d\n", rng.IntN(9), rng.IntN(255), rng.IntN(1e5),
			rng.IntN(1000))
	}
	t.Run("source code", func(t *testing.T) { checkCompression(t, s, text) })
	t.Run("access log", func(t *testing.T) { checkCompression(t, s, log) })
}

func checkCompression(t *testing.T, s *oracletest.Server, text []byte) {
	w := NewWriter(nil, WriteOptions{Compress: true})
	for _, size := range []int{300, 1000, 2000, 4000, 8000, 32_000, 200_000} {
		ours, theirs := 0, 0
		for record := range slices.Chunk(text, size) {
			w.Append(nil)
			w.Type(TypeString)
			w.Blob(record)
			payload := AppendFooter(w.Take(), 0, VersionMin)
			s.Do("RESTORE", "k", "0", string(payload), "REPLACE")
			if got := s.Do("GET", "k").Text; got != string(record) {
				t.Fatalf("the server has read %q instead of %q", got, record)
			}
			ours += len(payload)
			theirs += len(s.Do("DUMP", "k").Text)
		}
		if ours > theirs*11/10 {
			t.Errorf("records of %d bytes take %d bytes, and %d in the server's payloads", size, ours, theirs)
		}
	}
}

func TestVerifyPayload(t *testing.T) {
	w := NewWriter(nil, WriteOptions{})
	w.Append([]byte("$12\r\n"))
	w.Type(TypeString)
	w.String([]byte("hello"))
	good := AppendFooter(w.Take(), 5, Version)[5:]
	if value, version, err := VerifyPayload(good, false); err != nil || version != Version || string(value) != "\x00\x05hello" {
		t.Fatalf("VerifyPayload: unexpected result %q, %d, %v", value, version, err)
	}
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 1
		if _, _, err := VerifyPayload(bad, false); !errors.Is(err, ErrPayload) {
			t.Errorf("byte %d changed: got %v, want ErrPayload", i, err)
		}
		if _, _, err := VerifyPayload(bad, true); err != nil && i != len(good)-10 && i != len(good)-9 {
			t.Errorf("byte %d changed, checksum disabled: got %v, want nil", i, err)
		}
		if _, _, err := VerifyPayload(good[:i], false); !errors.Is(err, ErrPayload) {
			t.Errorf("truncated at %d: got %v, want ErrPayload", i, err)
		}
	}
	if _, _, err := VerifyPayload(AppendFooter([]byte("\x00\x05hello"), 0, 79), false); !errors.Is(err, ErrPayload) {
		t.Errorf("unknown version: got %v, want ErrPayload", err)
	}
	if _, _, err := VerifyPayload(make([]byte, 12), false); err != nil {
		t.Errorf("all-zero payload: got %v, want nil as in Redis", err)
	}
}
