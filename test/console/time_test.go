package console

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// All views write dates in one format, which follows the browser's time zone but not its language.
func TestDateFormat(t *testing.T) {
	t.Parallel()
	const timestamp, date = "1738353600000", "2025-02-01 01:30:00" // 20:00 UTC on the day before
	args := []string{"--slowlog-log-slower-than", "0", "--latency-monitor-threshold", "5"}
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: args})
	c := s.Client(t)
	c.Must(t, "DEBUG", "SLEEP", "0.02")
	c.Must(t, "TS.ADD", "cpu", timestamp, "1")
	c.Must(t, "XADD", "orders", timestamp, "item", "tea")
	c.Must(t, "XADD", "orders", "1738353601000", "item", "coffee")

	p := window(t)
	locale := emulation.SetLocaleOverrideParams{Locale: "de_DE"}
	if _, err := chromedp.Call(p.ctx, emulation.SetLocaleOverride, locale); err != nil {
		t.Fatal(err)
	}
	zone := emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"}
	if _, err := chromedp.Call(p.ctx, emulation.SetTimezoneOverride, zone); err != nil {
		t.Fatal(err)
	}
	p.do("open the console", chromedp.Navigate(start(t, s.Addr)+"#/keys/cpu"))
	p.sees(date)

	p.eval(`location.hash = '#/keys/orders'; ''`)
	p.sees("coffee")
	p.sees(date)
	p.fill("[name=from]", date+"\r")
	p.await(`/\btea\b/.test(document.body.innerText) && !/coffee/.test(document.body.innerText)`, "")

	for _, view := range []string{"slowlog", "latency"} {
		p.eval(`location.hash = '#/` + view + `'; ''`)
		p.await(`/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/.test(document.querySelector('.`+view+`')?.innerText)`, "")
	}

	axis := p.inModule("chart.js", `((card) => {
		card.show([[`+timestamp+`, 1], [Date.now(), 2]]);
		return card.el.querySelector('.axis').textContent;
	})(m.chart('', String))`)
	if !strings.HasPrefix(axis, date) {
		t.Errorf("the axis of a chart that begins at %s is %q", date, axis)
	}
}
