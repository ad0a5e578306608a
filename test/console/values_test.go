package console

import (
	"fmt"
	"testing"

	"vermilion/test/oracle"
)

// Every data type can be displayed and edited.
func TestValues(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	c.Must(t, "HSET", "hash", "name", "Ada", "code", "a\r\nb")
	c.Must(t, "HPEXPIRE", "hash", "500000000", "FIELDS", "1", "name")
	for i := range 450 {
		c.Must(t, "RPUSH", "list", fmt.Sprint("job ", i))
	}
	c.Must(t, "SADD", "set", "red", "green", "\xff\x00")
	c.Must(t, "ZADD", "zset", "1", "one", "2.5", "two and a half", "+inf", "most")
	c.Must(t, "GEOADD", "places", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669", "Catania")
	for i := range 3 {
		c.Must(t, "XADD", "stream", fmt.Sprint(1700000000000+i, "-0"), "user", "ada", "step", fmt.Sprint(i))
	}
	c.Must(t, "XGROUP", "CREATE", "stream", "workers", "0")
	c.Must(t, "XREADGROUP", "GROUP", "workers", "first", "COUNT", "2", "STREAMS", "stream", ">")
	c.Must(t, "PFADD", "visitors", "a", "b", "c")
	c.Must(t, "SET", "json", `{"user":{"name":"Ada","tags":["x","y"]},"age":36}`)
	c.Must(t, "SETBIT", "bits", "7", "1")
	text := func(want string, command ...string) {
		t.Helper()
		oracle.Eventually(t, fmt.Sprintf("%q of %q", want, command), func() bool {
			return string(c.Must(t, command...).Text) == want
		})
	}
	p := s.open(t, "#/keys")

	p.click("hash")
	p.sees("5 d 18 h")
	p.press(`[aria-label="Edit name"]`)
	p.fill("dialog textarea", "Grace")
	p.press("dialog button.primary")
	text("Grace", "HGET", "hash", "name")
	p.sees("Grace")
	p.sees("5 d 18 h") // the field keeps its TTL
	p.press(`[aria-label="Edit code"]`)
	p.sees("a\\x0d\nb")
	p.press("dialog button.primary")
	p.sees("2 fields")
	text("a\r\nb", "HGET", "hash", "code")
	p.checkViewports("hash")
	p.press(`[aria-label="Expire name"]`)
	p.await(`document.querySelector("dialog input")`, "el.value = ''")
	p.press("dialog button.primary")
	oracle.Eventually(t, "that the field lives as long as the hash", func() bool {
		return string(c.Must(t, "HTTL", "hash", "FIELDS", "1", "name").Elems[0].Text) == "-1"
	})

	p.click("list")
	p.sees("200 of 450 elements")
	p.click("Load more")
	p.sees("job 399")
	p.press(`[aria-label="Edit 1"]`)
	p.fill("dialog textarea", "changed")
	p.press("dialog button.primary")
	p.sees("changed")
	p.press(`[aria-label="Delete 0"]`)
	p.press("dialog button.danger")
	text("449", "LLEN", "list")
	p.sees("400 of 449 elements")

	p.click("set")
	p.sees("3 members")
	p.press(`[aria-label="Delete \\xff\\x00"]`)
	p.press("dialog button.danger")
	p.sees("2 members")
	text("0", "SISMEMBER", "set", "\xff\x00")

	p.click("zset")
	p.sees("two and a half")
	p.press(`[aria-label="Edit one"]`)
	// the server's format differs from the input, so the next check cannot match the dialog
	p.fill("dialog input", "7.0325e2")
	p.press("dialog button.primary")
	p.sees("703.25")
	p.fill(".filter input", "5\r")
	p.sees("2 members")
	p.checkViewports("zset")

	p.click("places")
	p.sees("Palermo")
	p.choose("[name=as]", "Coordinates")
	p.sees("13.361389, 38.115556")

	p.click("stream")
	p.sees("1700000000002-0")
	p.click("workers")
	p.sees("Pending message")
	p.checkViewports("stream")
	p.press(`[aria-label="Acknowledge 1700000000000-0"]`)
	p.sees("1 message")
	p.press(`[aria-label="Reassign 1700000000001-0"]`)
	p.fill("dialog input", "second")
	p.press("dialog button.primary")
	p.sees("second")

	p.click("visitors")
	p.sees("3 distinct elements")

	p.click("json")
	p.choose("[name=as]", "JSON")
	p.press("details details summary")
	p.sees(`"Ada"`)
	p.checkViewports("json")
	p.choose("[name=as]", "Bytes")
	p.sees("7b 22 75 73")
	p.checkViewports("bytes")

	p.click("bits")
	p.sees(`\x01`)
	p.choose("[name=as]", "Bits")
	p.press(`[title="bit 0"]`)
	text("2", "BITCOUNT", "bits")
	p.sees("2 bits set")
	p.checkViewports("bits")
}

func TestArrays(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	c.Must(t, "ARSET", "array", "5", "five", "six")
	p := s.open(t, "#/keys/array")
	p.sees("five")
	p.press(`[aria-label="Edit 6"]`)
	p.fill("dialog textarea", "half a dozen")
	p.press("dialog button.primary")
	holds(t, c, "half a dozen", "ARGET", "array", "6")
}

// Vector sets are tested against Redis 8.
func TestVectorSets(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Newer(t, "redis8"))
	c := s.Client(t)
	c.Must(t, "VADD", "words", "VALUES", "3", "1", "0", "0", "king", "SETATTR", `{"letters":4}`)
	c.Must(t, "VADD", "words", "VALUES", "3", "1", "0.2", "0", "queen")
	c.Must(t, "VADD", "words", "VALUES", "3", "0", "0", "1", "stone")
	p := s.open(t, "#/keys/words")
	p.sees("3 dimensions")
	p.press(`[aria-label="Similar king"]`)
	p.sees("Most similar to king")
	p.sees("0.99")
	p.press(".projection summary")
	p.await(visible(`[aria-label="Similar to stone"]`), "el.dispatchEvent(new MouseEvent('click'))")
	p.sees("Most similar to stone")
	p.checkViewports("vectorset")
	p.press(`[aria-label="Delete stone"]`)
	p.press("dialog button.danger")
	p.sees("2 elements")
}

// A key is created with a chosen type, and matching keys are deleted in bulk after a preview.
func TestBulkDelete(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	for i := range 2500 {
		c.Must(t, "SET", fmt.Sprint("session:", i), "x")
	}
	p := s.open(t, "#/keys")
	p.sees("2,500 keys")
	p.click("New key")
	p.fill("dialog input", "user:7")
	p.choose("dialog select", "sorted set")
	p.click("Next")
	p.fill("dialog textarea", "ada")
	p.click("Create")
	p.sees("1 member")

	p.fill("input[type=search]", "session:1*\r")
	p.sees("1,111 keys")
	p.click("Bulk actions")
	p.click("Count")
	p.sees("using about")
	p.checkViewports("delete")
	p.click("Delete 1,111 keys")
	p.press("dialog .danger")
	p.sees("1,111 keys deleted.")
	if n, _ := c.Must(t, "DBSIZE").Int(); n != 1390 {
		t.Errorf("%d keys are left", n)
	}
}
