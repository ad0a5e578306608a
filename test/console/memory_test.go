package console

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

func TestMemory(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--maxmemory-policy", "allkeys-lfu"}})
	c := s.Client(t)
	for i := range 300 {
		c.Must(t, "SET", fmt.Sprintf("user:%d:name", i), "ada")
		c.Must(t, "SET", fmt.Sprintf("user:%d:cart", i), "")
		c.Must(t, "SET", fmt.Sprintf("session:%d", i), strings.Repeat("x", 1000))
	}
	c.Must(t, "SET", "report", strings.Repeat("x", 2<<20))
	p := open(t, s, "#/memory")
	p.sees("901 keys, all measured.")
	p.sees("Split it, compress it")
	p.openPrefix("user:*:")
	p.sees("user:*:name")
	p.sees("Frequency")
	stop := keepReading(t, c, "report")
	p.click("Sample for")
	p.sees(" %")
	stop()
	p.checkViewports("memory")
	p.click("report")
	p.sees("2.0 MB")
}

// keepReading accesses a key until stop is called, so that a sample includes it whenever it begins.
func keepReading(t *testing.T, c *oracle.Client, key string) (stop func()) {
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		for ctx.Err() == nil {
			if _, err := c.Do("GETRANGE", key, "0", "100000"); err != nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	return stop
}

// The largest prefixes are right among many names, whether the values are in memory or cold.
func TestPrefixesOfManyTenants(t *testing.T) {
	t.Parallel()
	for name, bin := range map[string]oracle.Binary{"memory": oracle.Ours(t), "tier": oracle.Spilling(t)} {
		t.Run(name, func(t *testing.T) {
			s := oracle.Start(t, bin, oracle.Options{TCP: true})
			c := s.Client(t)
			// The allocator adds little to a size just below a power of two.
			const valueSize = 8000
			var tenants []string // largest first
			keys := func(rank int) int { return []int{1000, 30, 27, 24, 21, 18, 15, 12, 9, 6, 2}[min(rank, 10)] }
			for rank := range 201 {
				tenants = append(tenants, fmt.Sprintf("tenant-%c%c:", 'z'-rank%26, 'z'-rank/26))
				c.Must(t, "EVAL", `for i = 1, ARGV[2] do redis.call('SET', ARGV[1] .. i, string.rep('x', ARGV[3])) end`,
					"0", tenants[rank], fmt.Sprint(keys(rank)), fmt.Sprint(valueSize))
			}
			p := open(t, s, "#/memory")
			p.sees("1,544 keys, all measured.")
			rows := strings.Split(p.eval(`[...document.querySelectorAll('.prefixes > * > .row, .prefixes > .row')]
				.map((row) => row.firstChild.textContent + ' ' + row.lastChild.firstChild.textContent).join('\n')`), "\n")
			for rank, tenant := range tenants[:10] {
				var prefix, unit string
				var size float64
				_, err := fmt.Sscan(rows[rank], &prefix, &size, &unit)
				size *= map[string]float64{"KB": 1 << 10, "MB": 1 << 20}[unit]
				want := float64(keys(rank) * valueSize)
				if err != nil || prefix != tenant+"*" || math.Abs(size-want) > want/10 {
					t.Errorf("row %d is %q, want %s* with %.0f bytes", rank, rows[rank], tenant, want)
				}
			}
			p.sees("(others)")
			if name == "tier" {
				p.sees("of cold values on disk")
				p.checkSizes("memory cold")
				p.click(tenants[0][:len("tenant-")])
				p.await(`/8\.0 KB, cold/.test(document.querySelector('.about')?.textContent)`, "")
				p.click("tenant-a")
				p.await(`/8\.0 KB, cold/.test(document.querySelector('.tree').textContent)`, "")
				p.click("Bulk actions")
				p.fill("input[name=keys]", tenants[0]+"*\r")
				p.sees("1,000 keys match, using about 7.")
			}
		})
	}
}

// With more names than the page keeps, it forgets the smallest prefixes, and marks sizes that may be too small.
func TestPrefixesOfCountlessNames(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t), "#/memory")
	p.sees("all measured")
	got := p.eval(`import(new URL('views/memory/prefixes.js', document.querySelector('script').src)).then((module) => {
		const prefixes = new module.Prefixes();
		const name = (n) => String(n).replace(/\d/g, (digit) => 'ghijklmnop'[digit]);
		for (let i = 0; i < 120_000; i++) {
			prefixes.add(i % 100 ? name(i) + ':cart' : (i < 90_000 ? 'early:' : 'late:') + i, { size: 1024, cold: 0 });
		}
		prefixes.draw();
		const [early, late, ...rest] = [...prefixes.el.children].map((row) => row.textContent);
		return [early, late, rest.at(-1), prefixes.merged.root.children.size < 100_000].join('|');
	})`)
	const want = "early:*0.8 %900 keys900 KB|late:*0.3 %300 keys≥ 300 KB|… (others)99.0 %118,752 keys116 MB|true"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The view says that it has left out the keys that the user may not read or see.
func TestMemoryOfRestrictedUser(t *testing.T) {
	t.Parallel()
	for want, bin := range map[string]oracle.Binary{
		"Left out: 1 key that": oracle.Real(t), "may not see are left out": oracle.Ours(t),
	} {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		c := s.Client(t)
		c.Must(t, "MSET", "mine", "1", "theirs", "2")
		c.Must(t, "ACL", "SETUSER", "default", "resetkeys", "~mine")
		p := open(t, s, "#/memory")
		p.sees("1 key measured.")
		p.sees(want)
	}
}

// openPrefix opens a row of the memory view.
func (p *page) openPrefix(name string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`[...document.querySelectorAll('summary code')].find((el) => el.textContent === %q)`, name),
		"el.click()")
}

// firstRow waits until the first row below selector in the memory view has a name.
func (p *page) firstRow(selector, name string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`document.querySelector('%s .row code')?.textContent === %q`, selector, name), "")
}

// One click opens the view, and a second one shows the largest of 3,000 numbered tenants.
func TestLargestTenant(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Ours(t))
	c := s.Client(t)
	p := s.open(t, "#/cli")
	for i, style := range []struct{ key, merged, largest string }{
		{"tenant%d:doc:%d", "tenant*:doc:*", "tenant2417:doc:"},
		{"tenant:%d:doc:%d", "tenant:*:doc:*", "tenant:2417:doc:"},
		{"v2/org_%d/file.%d", "v2/org_*/file.*", "v2/org_2417/file."},
	} {
		c.Must(t, "FLUSHALL")
		var commands []byte
		n := 0
		set := func(key string, size int) {
			commands = oracle.AppendCommand(commands, "SET", key, strings.Repeat("x", size))
			n++
		}
		for tenant := 1; tenant <= 3000; tenant++ {
			set(fmt.Sprintf(style.key, tenant, 1), 100)
			set(fmt.Sprintf(style.key, tenant, 2), 100)
		}
		for doc := 3; doc < 300; doc++ {
			set(fmt.Sprintf(style.key, 2417, doc), 10_000)
		}
		for id := range 50 {
			set(fmt.Sprint("orders2024:", id), 1000)
			set(fmt.Sprint("logs2025:", id), 500)
		}
		if err := c.Write(commands); err != nil {
			t.Fatal(err)
		}
		for range n {
			if reply, err := c.Read(); err != nil || reply.IsError() {
				t.Fatal(reply, err)
			}
		}
		p.click("Memory")
		p.sees("6,397 keys, all measured.")
		p.sees("orders2024:*")
		p.sees("logs2025:*")
		p.firstRow(".prefixes", style.merged)
		p.openPrefix(style.merged)
		p.firstRow(".inner", style.largest)
		if i == 0 {
			p.checkViewports("memory-tenants")
		}
		p.checkSizes(fmt.Sprint("memory-tenants-style", i+1))
		p.goTo("cli")
	}
}

func TestRankingByResidentSize(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Spilling(t), oracle.Options{TCP: true})
	c := s.Client(t)
	c.Must(t, "SET", "archive:1", strings.Repeat("x", 500_000))
	c.Must(t, "DEBUG", "POPULATE", "500", "counter")
	p := open(t, s, "#/memory")
	p.sees("of cold values on disk")
	p.firstRow(".prefixes", "archive:1")
	p.choose("[aria-label=Ranking]", "By resident size")
	p.firstRow(".prefixes", "counter:*")
	p.checkSizes("memory-resident")
}

// The shares of hot keys add up across shards, and keys of another database are left out.
func TestHotKeyShares(t *testing.T) {
	t.Parallel()
	c := startDurableCluster(t)
	busy, calm := c.Shards[0].AwaitLeader(t), c.Shards[1].AwaitLeader(t)
	other := busy.Client(t)
	other.Must(t, "SELECT", "1")
	other.Must(t, "SET", "{b}elsewhere", "1")
	p := visit(t, start(t, busy.Addr)+"#/memory")
	defer keepReading(t, busy.Client(t), "b")()
	defer keepReading(t, calm.Client(t), "a")()
	defer keepReading(t, other, "{b}elsewhere")()
	p.click("Sample for")
	const rows = `[...document.querySelectorAll('[aria-label="Hot keys"] tbody tr')]`
	p.await(rows+".length > 0", "")
	names := p.eval(rows + `.map((row) => row.cells[0].textContent).sort().join()`)
	fits := p.eval(`String(` + rows + `.reduce((sum, row) => sum + parseFloat(row.cells[1].textContent), 0) < 100)`)
	if names != "a,b" || fits != "true" {
		t.Errorf("the hot keys are not a and b, or have more than 100 %%:\n%s", p.text())
	}
}
