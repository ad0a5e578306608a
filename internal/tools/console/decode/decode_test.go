package decode

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"encoding/json"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"google.golang.org/protobuf/encoding/protowire"
)

func compress(t testing.TB, data []byte, open func(io.Writer) io.WriteCloser) []byte {
	t.Helper()
	var b bytes.Buffer
	w := open(&b)
	if _, err := w.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func fromBase64(t testing.TB, text string) []byte {
	t.Helper()
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Output of Python 3.11 and Java 21: a dictionary with an object and values of every type.
const (
	pickle2 = "" +
		"gAJ9cQAoWAQAAAB1c2VycQFjc2hvcApVc2VyCnECKYFxA31xBChYBAAAAG5hbWVxBVgDAAAAQWRhcQZYBAAAAHRhZ3NxB2NfX2J1" +
		"aWx0aW5fXwpzZXQKcQhdcQlYAQAAAHhxCmGFcQtScQxYBAAAAGJvcm5xDWNkYXRldGltZQpkYXRlCnEOY19jb2RlY3MKZW5jb2Rl" +
		"CnEPWAQAAAAHFwwKcRBYBgAAAGxhdGluMXERhnESUnEThXEUUnEVdWJYBAAAAGxpc3RxFl1xFyhLAUr+////igkAAAAAAAAAAEBH" +
		"P/gAAAAAAABOiFgCAAAAw7xxGGgPWAIAAADDv3EZaBGGcRpScRtdcRxLAWFlWAEAAAB0cR1LAUsChnEeWAIAAABvZHEfY2NvbGxl" +
		"Y3Rpb25zCk9yZGVyZWREaWN0CnEgKVJxIVgBAAAAYXEiSwFzdS4="
	pickle5 = "" +
		"gAWV0wAAAAAAAAB9lCiMBHVzZXKUjARzaG9wlIwEVXNlcpSTlCmBlH2UKIwEbmFtZZSMA0FkYZSMBHRhZ3OUj5QojAF4lJCMBGJv" +
		"cm6UjAhkYXRldGltZZSMBGRhdGWUk5RDBAcXDAqUhZRSlHVijARsaXN0lF2UKEsBSv7///+KCQAAAAAAAAAAQEc/+AAAAAAAAE6I" +
		"jALDvJRDAf+UXZRLAWFljAF0lEsBSwKGlIwCb2SUjAtjb2xsZWN0aW9uc5SMC09yZGVyZWREaWN0lJOUKVKUjAFhlEsBc3Uu"
	javaMap = "" +
		"rO0ABXNyABdqYXZhLnV0aWwuTGlua2VkSGFzaE1hcDTATlwQbMD7AgABWgALYWNjZXNzT3JkZXJ4cgARamF2YS51dGlsLkhhc2hN" +
		"YXAFB9rBwxZg0QMAAkYACmxvYWRGYWN0b3JJAAl0aHJlc2hvbGR4cD9AAAAAAAAMdwgAAAAQAAAAAnQABHVzZXJzcgAGTSRVc2Vy" +
		"AAAAAAAAAAECAAhaAAVhZG1pbkkAA2FnZUQABmhlaWdodEwABWNvbG9ydAAJTE0kQ29sb3I7TAAGZnJpZW5kdAAITE0kVXNlcjtM" +
		"AARuYW1ldAASTGphdmEvbGFuZy9TdHJpbmc7WwAGc2NvcmVzdAACW0pMAARzZWxmdAASTGphdmEvbGFuZy9PYmplY3Q7eHABAAAA" +
		"JD/6ZmZmZmZmfnIAB00kQ29sb3IAAAAAAAAAABIAAHhyAA5qYXZhLmxhbmcuRW51bQAAAAAAAAAAEgAAeHB0AARCTFVFc3EAfgAE" +
		"AQAAACQ/+mZmZmZmZnEAfgANcHQABUdyYWNldXIAAltKeCAEtRKxdZMCAAB4cAAAAAIAAAAAAAAAAf/////////+dAADQWRhcQB+" +
		"ABN1cQB+ABEAAAACAAAAAAAAAAH//////////nEAfgATdAAEbGlzdHNyABNqYXZhLnV0aWwuQXJyYXlMaXN0eIHSHZnHYZ0DAAFJ" +
		"AARzaXpleHAAAAADdwQAAAADdAABYXNyABFqYXZhLmxhbmcuSW50ZWdlchLioKT3gYc4AgABSQAFdmFsdWV4cgAQamF2YS5sYW5n" +
		"Lk51bWJlcoaslR0LlOCLAgAAeHAAAAAHcHh4AA=="
)

func TestDecode(t *testing.T) {
	t.Parallel()
	const plain = `{"name":"Ada"}`
	message := protowire.AppendTag(nil, 1, protowire.BytesType)
	message = protowire.AppendString(message, "Ada")
	message = protowire.AppendTag(message, 2, protowire.VarintType)
	message = protowire.AppendVarint(message, 150)
	outer := protowire.AppendTag(nil, 3, protowire.BytesType)
	outer = protowire.AppendBytes(outer, message)
	msgpack := []byte("\x84\xa4name\xa3Ada\x01\x93\xff\xcd\x01\x00\xd1\xff\x00\xa1x\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00\xa1b\xc4\x01\xff")
	for name, test := range map[string]struct {
		data        []byte
		steps, text string
	}{
		"text": {[]byte("good morning"), "", "good morning"},
		"gzip": {compress(t, []byte(plain), func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }), "gzip", plain},
		"zlib": {compress(t, []byte(plain), func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }), "zlib", plain},
		"lz4":  {compress(t, []byte(plain), func(w io.Writer) io.WriteCloser { return lz4.NewWriter(w) }), "lz4", plain},
		"zstd": {compress(t, msgpack, func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		}), "zstd msgpack", `{"name":"Ada","1":[-1,256,-256],"x":1.5,"b":"hex ff"}`},
		"php": {[]byte("a:2:{i:0;s:3:\"a\"b\";i:1;O:4:\"User\":2:{s:10:\"\x00User\x00name\";s:3:\"Ada\";s:3:\"age\";d:36.5;}}"),
			"php", `["a\"b",{"class":"User","name":"Ada","age":36.5}]`},
		"protobuf": {outer, "protobuf", `{"3":{"1":"Ada","2":150}}`},
		"pickle2": {fromBase64(t, pickle2), "pickle", `{"user":{"class":"shop.User","name":"Ada","tags":{"class":"__builtin__.set","arguments":[["x"]]},` +
			`"born":{"class":"datetime.date","arguments":[{"class":"_codecs.encode",` +
			`"arguments":["\u0007\u0017\f\n","latin1"]}]}},"list":[1,-2,1180591620717411303424,1.5,null,true,"ü",` +
			`{"class":"_codecs.encode","arguments":["ÿ","latin1"]},[1]],"t":[1,2],` +
			`"od":{"class":"collections.OrderedDict","a":1}}`},
		"pickle5": {fromBase64(t, pickle5), "pickle", `{"user":{"class":"shop.User","name":"Ada","tags":["x"],` +
			`"born":{"class":"datetime.date","arguments":["\u0007\u0017\f\n"]}},` +
			`"list":[1,-2,1180591620717411303424,1.5,null,true,"ü","hex ff",[1]],"t":[1,2],` +
			`"od":{"class":"collections.OrderedDict","a":1}}`},
		"java": {fromBase64(t, javaMap), "java", `{"class":"java.util.LinkedHashMap","loadFactor":0.75,"threshold":12,"elements":["user",` +
			`{"class":"M$User","admin":true,"age":36,"height":1.65,"color":"BLUE","friend":` +
			`{"class":"M$User","admin":true,"age":36,"height":1.65,"color":"BLUE","friend":null,` +
			`"name":"Grace","scores":[1,-2],"self":"Ada"},"name":"Ada","scores":[1,-2],"self":"Ada"},` +
			`"list",{"class":"java.util.ArrayList","size":3,"elements":["a",7,null]}],"accessOrder":false}`},
		"unknown": {[]byte("\xff\xfe\xfd"), "hex", "00000000  ff fe fd                                          |...|\n"},
	} {
		got := Decode(test.data)
		if steps := strings.Join(got.Steps, " "); steps != test.steps || got.Text != test.text {
			t.Errorf("%s: %s: %s\nwant %s: %s", name, steps, got.Text, test.steps, test.text)
		}
	}
}

// Values with huge claimed lengths, cyclic references or unbounded nesting must not exhaust memory or crash.
func TestDecodeBombs(t *testing.T) {
	t.Parallel()
	bombs := map[string][]byte{
		"msgpack, many":    bytes.Repeat([]byte("\xdd\x00\x00\xff\xff"), 100_000),
		"msgpack, deep":    bytes.Repeat([]byte("\x91"), 1_000_000),
		"php, deep":        []byte(strings.Repeat("a:1:{i:0;", 100_000)),
		"php, long":        []byte(`s:9223372036854775807:"x";`),
		"pickle, long":     []byte("\x80\x05\x8e\xff\xff\xff\xff\xff\xff\xff\x7f."),
		"pickle, itself":   []byte("\x80\x05]\x94h\x00a."),
		"pickle, doubling": []byte("\x80\x05]\x94" + strings.Repeat("]\x94(j\x00\x00\x00\x00h\x00h\x00e0h\x00", 50) + "."),
		"gzip":             bytes.Repeat(compress(t, make([]byte, 1<<20), func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }), 1000),
	}
	for name, data := range bombs {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Decode(data)
		runtime.ReadMemStats(&after)
		if grown := (after.TotalAlloc - before.TotalAlloc) >> 20; grown > 300 {
			t.Errorf("%s: %d MB were allocated", name, grown)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, text := range []string{pickle2, pickle5, javaMap} {
		f.Add(fromBase64(f, text))
	}
	f.Add([]byte("\x82\xa1a\x01\xa1b\x93\x01\x02\x03"))
	f.Add([]byte(`a:1:{i:0;O:1:"A":1:{s:1:"b";N;}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := Decode(data)
		if n := len(r.Steps); n > 0 && r.Steps[n-1] != "hex" && strings.Contains("java pickle php msgpack protobuf", r.Steps[n-1]) &&
			!json.Valid([]byte(r.Text)) {
			t.Errorf("%q is not valid JSON", r.Text)
		}
	})
}
