package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// checkSizes checks the layout on a laptop and on a phone.
func (p *page) checkSizes(name string) {
	p.t.Helper()
	for _, l := range []viewport{viewports[2], viewports[0]} {
		p.emulate(l)
		p.checkLayout(fmt.Sprintf("%s-%d", strings.NewReplacer(" ", "-", "/", "-", ":", "-").Replace(name), l.width))
	}
}

// checkDialogs opens the dialog of each button, checks its layout, and closes it.
func (p *page) checkDialogs(name string, buttons ...string) {
	p.t.Helper()
	for _, button := range buttons {
		p.await(fmt.Sprintf(`[...document.querySelectorAll('main button:enabled:not(th *)')].find((el) =>
			el.checkVisibility() && (el.ariaLabel ?? el.textContent).startsWith(%q))`, button), clickIfEnabled)
		p.checkDialog(name + " " + button)
	}
}

// checkDialog waits for a dialog, checks its layout, and closes it.
func (p *page) checkDialog(name string) {
	p.t.Helper()
	p.await(visible("dialog"), "")
	p.checkSizes(name)
	p.await(visible("dialog"), "el.close()")
	p.await(`!document.querySelector('dialog')`, "")
}

// fillShop writes keys of every type, with long names and more elements than a window shows.
func fillShop(t *testing.T, c *oracle.Client) {
	t.Helper()
	c.Must(t, "EVAL", `for i = 1, 40 do
		local text = 'A waterproof jacket for long walks in the hills, model ' .. i
		local id = redis.sha1hex(i)
		redis.call('SET', 'shop:session:' .. id, text, 'EX', 86400)
		local product = {'HSET', 'shop:product:' .. i, 'name', text, 'price', i}
		for n = 1, 20 do table.insert(product, 'shipping-option-' .. n); table.insert(product, 'express') end
		redis.call(unpack(product))
		redis.call('HSET', 'hash', 'customer:' .. id, cjson.encode({id = id, wish = text}))
		redis.call('RPUSH', 'list', text)
		redis.call('SADD', 'set', id)
		redis.call('ZADD', 'zset', i, id)
		redis.call('XADD', 'stream', '*', 'order', id, 'item', text)
		redis.call('ARSET', 'array', i, text)
		redis.call('VADD', 'vectors', 'VALUES', 3, i, i % 7, i % 3, id)
		redis.call('TS.ADD', 'series', 1700000000000 + i * 60000, i % 9)
		redis.call('BF.ADD', 'bloom', id)
		redis.call('CF.ADD', 'cuckoo', id)
	end`, "0")
	for _, command := range []string{
		"XGROUP CREATE stream billing 0", "XREADGROUP GROUP billing worker-1 COUNT 20 STREAMS stream >",
		"CMS.INITBYDIM sketch 100 4", "TOPK.RESERVE topk 5", "TOPK.ADD topk a b c",
		"TDIGEST.CREATE digest", "TDIGEST.ADD digest 1 2 3",
		`JSON.SET json $ {"name":"jacket","sizes":[` + strings.Repeat(`"large",`, 40) + `"small"]}`,
		"FT.CREATE products PREFIX 1 shop:product: SCHEMA name TEXT price NUMERIC SORTABLE",
		"ACL SETUSER billing-service on >pw ~shop:invoice:* ~shop:customer:* &orders:* +@read +@write -@dangerous",
	} {
		c.Must(t, strings.Fields(command)...)
	}
	c.Must(t, "SET", "string", strings.Repeat("A line of a long description.\n", 100))
}

// Every control of every view and dialog can be reached on a laptop and on a phone.
func TestLayout(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, ConfigFile: "hz 10\n", Args: []string{
		"--slowlog-log-slower-than", "0", "--slowlog-max-len", "30", "--latency-monitor-threshold", "1",
	}})
	c := s.Client(t)
	fillShop(t, c)
	c.Must(t, "DEBUG", "SLEEP", "0.01")
	p := open(t, s, "#/overview")
	for _, view := range []struct {
		address, shows string
		dialogs        []string
	}{
		{"overview", "Healthy", nil},
		{"topology", "online", []string{"Change master"}},
		{"keys", "shop:", []string{"New key"}},
		{"keys/string", "long description", []string{"As commands", "Time to live", "Rename", "Delete"}},
		{"keys/hash", "40 fields", []string{"Add", "Edit", "Delete customer", "Open"}},
		{"keys/list", "40 elements", []string{"Edit"}},
		{"keys/set", "40 members", []string{"Add"}},
		{"keys/zset", "40 members", []string{"Add"}},
		{"keys/array", "40 values", []string{"Edit"}},
		{"keys/vectors", "40 elements", []string{"Add"}},
		{"keys/series", "40 samples", []string{"Add"}},
		{"keys/json", "jacket", []string{"Set"}},
		{"keys/bloom", "Fill level", nil},
		{"keys/cuckoo", "Bucket size", nil},
		{"keys/sketch", "Overestimate", nil},
		{"keys/topk", "Estimated count", nil},
		{"keys/digest", "Compression", nil},
		{"keys/stream", "billing", []string{"Add entry", "Add group"}},
		{"search/products", "model 1", []string{"Delete"}},
		{"memory", "all measured", nil},
		{"messages", "Not listening", nil},
		{"cli", s.Addr + "> ", nil},
		{"slowlog", "All commands are logged", []string{"Change threshold", "Reset"}},
		{"latency", "Threshold: 1 ms", []string{"HSET", "Change threshold", "Reset"}},
		{"clients", "CLIENT LIST", []string{"Disconnect"}},
		{"config", maxmemoryDescription, []string{"Change maxmemory-policy", "Save to file"}},
		{"users", "billing-service", []string{"New user", "Edit billing", "Delete billing", "Save to file"}},
	} {
		p.eval(`document.querySelector('section.value')?.replaceChildren(); location.hash = '#/` + view.address + `'; ''`)
		p.sees(view.shows)
		p.checkSizes(view.address)
		p.checkDialogs(view.address, view.dialogs...)
	}

	p.eval(`location.hash = '#/keys/stream'; ''`)
	p.click("billing")
	p.checkDialogs("group", "Reassign")
	p.checkSizes("group")

	p.click("Search")
	p.click("New index")
	p.fill("dialog [name=name]", "more")
	p.checkSizes("search New index")
	p.fill("dialog [name=prefix]", "shop:product:\r")
	p.sees("inferred from 40 keys")
	p.checkDialog("search fields")

	p.click("Keys")
	p.click("Bulk actions")
	p.fill("[name=keys]", "shop:*\r")
	p.sees("Export 80 keys")
	p.checkSizes("bulk")

	p.press(`[aria-label="Log out"]`)
	p.sees("Log in with")
	p.checkSizes("login")
}

func TestLayoutOfTopologies(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	startReplica(t, master)
	_, leader := startGroup(t)
	topologies := []struct {
		name, url string
		dialogs   []string
	}{
		{"replication", start(t, master.Addr), []string{"Fail over", "Change master"}},
		{"cluster", start(t, cluster(t, 3)[0].Addr), []string{"Move slots", "Add a node", "Remove a node"}},
		{"raft", start(t, leader.Addr), []string{"Transfer leadership", "Add a node", "Remove a node"}},
	}
	p := window(t) // opened last, so that it closes before the consoles stop
	for _, topology := range topologies {
		p.do("open "+topology.name, chromedp.Navigate(topology.url+"#/topology"))
		p.checkDialogs(topology.name, topology.dialogs...)
		p.checkSizes(topology.name)
	}
}
