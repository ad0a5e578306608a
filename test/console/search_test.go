package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// An index is created from existing keys, queries are autocompleted, and a result opens as a key.
func TestSearch(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	for i, name := range []string{"Trail shoes", "City runner", "Rain jacket", "Head lamp"} {
		kind := "shoes"
		if i > 1 {
			kind = "head gear"
		}
		c.Must(t, "HSET", fmt.Sprint("product:", i), "name", name, "kind", kind, "price", fmt.Sprint(30*i),
			"meaning", "\x00\x00\x80\x3f\x00\x00\x00"+string(rune('0'+i)))
	}
	p := s.open(t, "#/search")
	p.sees("No indexes yet.")
	p.click("New index")
	p.fill("dialog [name=name]", "products")
	p.fill("dialog [name=prefix]", "product:\r")
	p.sees("inferred from 4 keys")
	p.click("Create")
	p.sees("4 documents")

	p.fill("[name=query]", "@ki")
	p.sees("@kind:{")
	p.do("complete the field", chromedp.KeyEvent("\t"))
	p.sees(`head\ gear`)
	p.do("complete the value", chromedp.KeyEvent("h\t} -rain\r"))
	p.sees("1 document\n")
	p.press(".explanation summary")
	p.sees("NOT exclude")
	p.click("Profile")
	p.sees("ms in total")
	p.checkViewports("search")
	p.click("Similar")
	p.sees("Most similar to product:3")

	p.fill("[name=query]", "lamp @colour:red\r")
	p.sees("Unknown field at offset 5")
	p.sees("The fields of this index are listed above the query.")
	p.fill("[name=query]", "jacket\r")
	p.click("product:2")
	p.sees("4 fields")

	// The page explains missing permissions.
	s.Own(t).Must(t, "ACL", "SETUSER", "default", "-ft._list", "resetkeys", "~other:*")
	p.eval(`location.hash = '#/search/products'; location.reload(); ''`)
	p.sees("default may not list the indexes")
	p.sees("default may not read all keys that this index covers")
}

// On a server without search, the search URL shows an explanation.
func TestWithoutSearch(t *testing.T) {
	t.Parallel()
	open(t, serve(t), "#/search").sees("Search requires FT.SEARCH. The server does not support it")
}

// New index finds the fields of documents with real embeddings and any names, and takes further ones by hand.
func TestIndexOfEmbeddings(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
	c := s.Client(t)
	embedding := strings.Repeat("-0.012345678901234567,", 1535) + "0.5"
	c.Must(t, "JSON.SET", "doc:1", "$", `{"product-id":"a7","gone":null,"embedding":[`+embedding+`]}`)
	p := open(t, s, "#/search")
	p.click("New index")
	p.fill("dialog [name=name]", "docs")
	p.fill("dialog [name=prefix]", "doc:\r")
	p.sees("1536")
	p.click("Add field")
	p.fill(".schema > :last-child input", "$.embedding\r")
	p.sees("Duplicate field")
	p.fill(".schema > :last-child input", "$.title\r")
	p.sees("embedding VECTOR")
	p.sees("title TEXT")
	oracle.Eventually(t, "that the document is found", func() bool {
		return strings.Contains(c.Must(t, "FT.SEARCH", "docs", "@product_id:{a7}", "NOCONTENT").String(), "doc:1")
	})
}
