package console

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// An index is made from keys that are there. Queries are completed, and each document that one finds opens as a key.
func TestSearch(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
	c := s.Client(t)
	for i, name := range []string{"Trail shoes", "City runner", "Rain jacket", "Head lamp"} {
		kind := "shoes"
		if i > 1 {
			kind = "head gear"
		}
		c.Must(t, "HSET", fmt.Sprint("product:", i), "name", name, "kind", kind, "price", fmt.Sprint(30*i),
			"meaning", "\x00\x00\x80\x3f\x00\x00\x00"+string(rune('0'+i)))
	}
	p := open(t, s, "#/search")
	p.sees("There is no index yet.")
	p.click("New index")
	p.fill("dialog [name=name]", "products")
	p.fill("dialog [name=prefix]", "product:\r")
	p.sees("4 keys of this prefix")
	p.click("Create")
	p.sees("4 documents")

	p.fill("[name=query]", "@ki")
	p.sees("@kind:{")
	p.do("complete the field", chromedp.KeyEvent("\t"))
	p.sees(`head\ gear`)
	p.do("complete the value", chromedp.KeyEvent("h\t} -rain\r"))
	p.sees("1 document\n")
	p.press(".explanation summary")
	p.sees("NOT without")
	p.click("Measure")
	p.sees("ms in all")
	p.looks("search")
	p.click("Similar")
	p.sees("Those most like product:3")

	p.fill("[name=query]", "lamp @colour:red\r")
	p.sees("Unknown field at offset 5")
	p.sees("The fields of this index stand above the query.")
	p.fill("[name=query]", "jacket\r")
	p.click("product:2")
	p.sees("4 fields")

	// Visitors who may see less are told so.
	c.Must(t, "ACL", "SETUSER", "default", "-ft._list", "resetkeys", "~other:*")
	p.ask(`location.hash = '#/search/products'; location.reload(); ''`)
	p.sees("default may not list the indexes")
	p.sees("default may not read all keys that this index covers")
}

// Servers without search say so where an address leads to it.
func TestWithoutSearch(t *testing.T) {
	t.Parallel()
	open(t, serve(t), "#/search").sees("Search needs FT.SEARCH: this server does not have it")
}
