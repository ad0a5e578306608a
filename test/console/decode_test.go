package console

import (
	"bytes"
	"compress/gzip"
	"testing"

	"vermilion/test/oracle"
)

// Compressed and serialized values are decoded in strings and in hash fields, and a JSON tree can be edited.
func TestEncodedValues(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write([]byte("\x82\xa4name\xa3Ada\xa5score\xcd\x01\x00"))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	c.Must(t, "SET", "session", packed.String())
	c.Must(t, "HSET", "user", "profile", `{"town":"London","roles":["admin"]}`,
		"cart", `a:1:{s:4:"item";s:3:"tea";}`, "name", "Ada", "pickle", "\x80\x04\x95\x0b\x00\x00\x00\x00\x00\x00\x00]\x94(K\x01K\x02e.")
	c.Must(t, "SET", "invoice", `{"id":12345678901234567891,"lines":[{"sum":1.10}],"paid":false}`)

	p := open(t, s, "#/keys/session")
	p.sees("gzip, then msgpack")
	p.sees(`score: 256`)
	p.checkViewports("packed")
	p.eval(`location.hash = '#/keys/user'; ''`)
	p.sees("London")
	if n := p.eval(`String(document.querySelectorAll('button.open').length)`); n != "3" {
		t.Errorf("%s values can be opened, want 3", n)
	}
	p.press("tr:has([aria-label='Edit profile']) button.open")
	p.sees(`town: "London"`)
	p.checkViewports("opened")
	p.click("Close")
	p.press("tr:has([aria-label='Edit cart']) button.open")
	p.sees(`item: "tea"`)
	p.click("Close")

	p.eval(`location.hash = '#/keys/invoice'; ''`)
	p.choose("select[name=as]", "JSON")
	p.press(`[aria-label="Change paid: false"]`)
	p.fill("dialog input", "true\r")
	const want = `{"id":12345678901234567891,"lines":[{"sum":1.10}],"paid":true}`
	oracle.Eventually(t, "that the invoice is paid", func() bool { return string(c.Must(t, "GET", "invoice").Text) == want })
}
