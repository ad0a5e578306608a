package console

import (
	"fmt"
	"math"
	"strconv"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// serveOurs starts Vermilion, because the reference servers run without the modules for these types.
func serveOurs(t *testing.T) *oracle.Server {
	t.Helper()
	return oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
}

// withItems returns a command followed by n arguments.
func withItems(n int, item func(i int) string, command ...string) []string {
	for i := range n {
		command = append(command, item(i))
	}
	return command
}

// useItem enters an item in the form of a filter or sketch, and clicks a button.
func (p *page) useItem(item, button string) {
	p.t.Helper()
	p.fill("[name=item]", item)
	p.click(button)
}

func TestFilters(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	c.Must(t, "BF.RESERVE", "seen", "0.01", "1000", "NONSCALING")
	c.Must(t, withItems(500, strconv.Itoa, "BF.MADD", "seen")...)
	c.Must(t, "CF.RESERVE", "coupons", "1024")
	c.Must(t, withItems(256, strconv.Itoa, "CF.INSERT", "coupons", "ITEMS")...)
	p := s.open(t, "#/keys/seen")
	p.sees("50%, 500 of 1,000 items")
	p.sees("0.0248% now, 0.997% when full")
	p.sees("Rejects new items")
	p.useItem("ada", "Test")
	p.sees("ada is not in the filter.")
	p.click("Add")
	p.sees("501 of 1,000 items")
	p.click("Test")
	p.sees("ada is probably in the filter.")
	p.checkViewports("bloom")

	p.choose("select[name=type]", "cuckoo filter")
	p.sees("1 key")
	p.click("coupons")
	p.sees("25%, 256 of 1,024 items")
	p.sees("about 0.392% now, 1.56% when full")
	p.useItem("7", "Remove")
	p.sees("255 of 1,024 items")
	p.checkViewports("cuckoo")
}

func TestSketches(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	c.Must(t, "CMS.INITBYDIM", "views", "2000", "7")
	c.Must(t, "CMS.INCRBY", "views", "/home", "5000")
	c.Must(t, "TOPK.RESERVE", "pages", "3", "100", "5", "0.9")
	c.Must(t, "TOPK.INCRBY", "pages", "/home", "1200", "/shop", "700", "/about", "1")
	c.Must(t, "TDIGEST.CREATE", "latency")
	square := func(i int) string { return strconv.Itoa(i * i) }
	c.Must(t, withItems(101, square, "TDIGEST.ADD", "latency")...)
	p := s.open(t, "#/keys/views")
	p.sees("more than 5 for at most 0.781% of the items")
	p.useItem("/home", "Add")
	p.sees("The estimated count of /home is 5,001.")
	p.checkViewports("count-min")

	p.click("pages")
	p.sees("1,200")
	p.useItem("/contact", "Add")
	p.sees("/contact was counted and replaced /about.")
	p.checkViewports("top-k")

	p.click("latency")
	p.sees("10,000")
	p.useItem("9999", "Find percentile")
	p.sees("About 99% are below 9999.")
	p.checkViewports("t-digest")
	p.useItem("fast", "Add")
	p.sees("error parsing val parameter")
}

// Each of these types can be created with the suggested settings, and is shown while it is empty.
func TestCreateSummaries(t *testing.T) {
	t.Parallel()
	p := open(t, serveOurs(t), "#/keys")
	for i, test := range []struct{ title, shown string }{
		{"Bloom filter", "0 of 10,000 items"}, {"cuckoo filter", "0 of 16,384 items"}, {"count-min", "2,000 wide"},
		{"Top-K", "No entries."}, {"t-digest", "Observations"}, {"time series", "0 samples"},
	} {
		p.click("New key")
		p.fill("dialog input", fmt.Sprint("key", i))
		p.choose("dialog select", test.title)
		p.click("Next")
		p.click("Create")
		p.sees(test.shown)
	}
}

func TestTimeSeries(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	c.Must(t, "TS.CREATE", "cpu", "RETENTION", "604800000", "LABELS", "host", "web1", "unit", "percent")
	c.Must(t, "TS.CREATE", "{cpu}:hourly")
	c.Must(t, "TS.CREATERULE", "cpu", "{cpu}:hourly", "AGGREGATION", "max", "3600000")
	const start, samples, batch = 1_700_006_400_000, 100_000, 10_000 // one sample per second
	for first := 0; first < samples; first += batch {
		command := []string{"TS.MADD"}
		for i := first; i < first+batch; i++ {
			value := 40 + int(20*math.Sin(float64(i)/7000)) + i*i%11
			command = append(command, "cpu", strconv.Itoa(start+1000*i), strconv.Itoa(value))
		}
		c.Must(t, command...)
	}
	p := s.open(t, "#/keys/cpu")
	for _, text := range []string{
		"Average, minimum and maximum per 5 min", "100,000", "7 d", "host=web1", "max per 1 h into", "200 samples so far",
	} {
		p.sees(text)
	}
	p.checkViewports("timeseries")

	p.choose("[name=aggregation]", "sum")
	p.choose("[name=bucket]", "1 s")
	p.sees("sum per 5 min, because smaller buckets would be too many")
	p.choose("[name=range]", "Last 5 min")
	p.sees("sum per 1 s.")
	p.choose("[name=aggregation]", "Automatic")
	p.choose("[name=bucket]", "Automatic")
	p.sees("301 samples. Drag")
	p.click("Load more")
	p.await(`document.querySelector('.elements tbody tr:nth-child(301):last-child')`, "")

	p.drag(".line-plot svg", 0.251, 0.351)
	p.sees("30 samples. Drag")
	p.checkViewports("timeseries-zoomed")
	p.fill("[name=from]", "yesterday\r")
	p.sees("yesterday is neither a time")

	p.click("{cpu}:hourly")
	p.sees("Compacted from")
	p.sees("27 samples. Drag")
	p.click("Add sample")
	p.fill("dialog [name=at]", "9223372036854775807")
	p.fill("dialog [name=value]", "1.5\r")
	p.sees("28 samples. Drag")
	p.sees("9223372036854775807")
	p.choose("[name=aggregation]", "count")
	p.sees("count per")
}

// drag drags the mouse across an element, between two fractions of its width.
func (p *page) drag(selector string, from, to float64) {
	p.t.Helper()
	var left, width, y float64
	p.await(visible(selector), "el.scrollIntoView({ block: 'center' })")
	box := p.eval(fmt.Sprintf(`(({ x, width, y }) => [x, width, y + 5].join(' '))(%s.getBoundingClientRect())`,
		visible(selector)))
	if _, err := fmt.Sscan(box, &left, &width, &y); err != nil {
		p.t.Fatal(err)
	}
	for _, event := range []input.DispatchMouseEventParams{
		{Type: "mousePressed", X: left + from*width}, {Type: "mouseMoved", X: left + to*width},
		{Type: "mouseReleased", X: left + to*width},
	} {
		event.Y, event.Button = y, "left"
		if _, err := chromedp.Call(p.ctx, input.DispatchMouseEvent, event); err != nil {
			p.t.Fatal(err)
		}
	}
}
