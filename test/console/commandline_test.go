package console

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"vermilion/test/oracle"
)

func TestCommandLine(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "HSET", "user:7", "name", "Ada", "mail", "ada@example.com")
	p := open(t, s, "#/cli")
	line := func(text string) { p.fill("#line", text+"\r") }
	p.sees(s.Addr + "> ")

	p.fill("#line", "HGETA")
	p.do("Tab", chromedp.KeyEvent(kb.Tab))
	p.await(`[...document.querySelectorAll('#line')].find((el) => el.value === 'HGETALL')`, "")
	p.do("type", chromedp.KeyEvent(" user"))
	p.do("Tab", chromedp.KeyEvent(kb.Tab))
	p.await(`[...document.querySelectorAll('#line')].find((el) => el.value === 'HGETALL user:7')`, "")
	p.do("Enter", chromedp.KeyEvent("\r"))
	p.sees(`2) "Ada"`)

	line("SELECT 3")
	p.sees("[3]> ")
	line("MULTI")
	p.sees("[3](TX)> ")
	line("INCR n")
	line("EXEC")
	p.sees("1) (integer) 1")
	line("FLUSHALL")
	p.sees("deletes all keys in all databases")
	p.press("dialog button[type=button]")
	line("GET n")
	p.sees(`"1"`)
	p.fill("#line", "ZRANGE scores 0 ")
	p.sees("stop [BYSCORE|BYLEX]")
	p.fill("#line", "CONFIG RE")
	p.do("Tab", chromedp.KeyEvent(kb.Tab))
	p.sees("CONFIG RESETSTAT")
	p.checkViewports("cli")

	line("SUBSCRIBE news")
	oracle.Eventually(t, "that somebody is subscribed", func() bool {
		return string(c.Must(t, "PUBLISH", "news", "it rains").Text) == "1"
	})
	p.sees(`3) "it rains"`)
	p.click("Stop")
	p.sees("^C")
	line("PING")
	p.sees("PONG")
}
