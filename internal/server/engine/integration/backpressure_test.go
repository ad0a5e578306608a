package integration_test

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/vector/hnsw"
)

// TestVectorBackpressure checks that a client that adds vectors faster than they are linked is slowed down, so that the
// backlog stays short.
func TestVectorBackpressure(t *testing.T) {
	const vectors, limit = 1500, 600
	for name, add := range map[string]func(i int) []string{
		"vector set": func(i int) []string {
			return []string{"VADD", "set", "VALUES", "2", strconv.Itoa(i % 57), strconv.Itoa(i%43 + 1), strconv.Itoa(i)}
		},
		"index": func(i int) []string {
			vector := "aa" + string(rune('A'+i%57)) + "Aaa" + string(rune('A'+i%43)) + "A"
			return []string{"HSET", "doc:" + strconv.Itoa(i), "v", vector}
		},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				others := hnsw.TotalPending() // left by the servers of earlier tests
				ts := servertest.Start(t, 2)
				c, writer := ts.Dial(), ts.Dial()
				c.Want("ft.create idx schema v vector hnsw 6 type float32 dim 2 distance_metric l2", "OK")
				var all []byte
				for i := range vectors {
					all = resp.AppendCommand(all, add(i)...)
				}
				if _, err := writer.Conn.Write(all); err != nil {
					t.Fatal(err)
				}
				// Linking has a low priority and is slow on a busy machine, so each wait is only for some progress.
				for want := int64(50); want <= vectors; want += 50 {
					c.Await("more vectors are there", func() bool {
						if n := hnsw.TotalPending() - others; n > limit {
							t.Fatalf("%d vectors wait to be linked", n)
						}
						return c.Do("DBSIZE").Int >= want || c.Do("VCARD", "set").Int >= want
					})
				}
				found := servertest.Flat(c.Line("ft.search idx * limit 0 0"))
				if name == "index" && !strings.Contains(found, strconv.Itoa(vectors)) {
					t.Error("the index does not have all documents")
				}
			})
		})
	}
}
