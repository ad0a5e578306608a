package differential

import (
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// matchPatterns is a script that matches random patterns against random strings, and returns all matches and errors.
const matchPatterns = `
local seed = tonumber(ARGV[1])
local function random(n)
	seed = (seed * 1103515245 + 12345) % 2147483648
	return math.floor(seed / 65536) % n + 1
end
local items = {'a', 'b', 'c', '.', '%a', '%d', '%w', '%s', '%S', '%W', '%A', '%z', '[ab]', '[^a]', '[^,]', '[a-c]', '[%d_]', '[^^]', '[]]', '[^]]',
	'%%', '%.', '(', ')', '()', '%1', '%2', '%b()', '%f[%a]', '$', '^', '%', '[', '1', ','}
local repeats = {'', '', '', '', '*', '+', '-', '?'}
local bytes = {'a', 'b', 'c', '1', '2', ',', ' ', '.', '(', ')', 'x', '_', '%', '^', ']', '\0'}
local out = {}
for i = 1, 3000 do
	local pattern, text, found = random(6) == 1 and '^' or '', '', {}
	for _ = 1, random(6) do pattern = pattern .. items[random(#items)] .. repeats[random(#repeats)] end
	for _ = 1, random(14) - 1 do text = text .. bytes[random(#bytes)] end
	local function add(...)
		for k = 1, select('#', ...) do found[#found + 1] = tostring((select(k, ...))) end
		found[#found + 1] = '|'
	end
	add(pcall(string.find, text, pattern))
	add(pcall(string.match, text, pattern, random(5)))
	add(pcall(string.gsub, text, pattern, '<%0>'))
	add(pcall(string.gsub, text, pattern, '%1', random(3) - 1))
	add(pcall(function() for a, b in string.gmatch(text, pattern) do add(a, b) end end))
	out[i] = string.format('%q in %q: ', pattern, text) .. table.concat(found, ' ')
end
return out`

// TestLuaPatterns compares the matches of random Lua patterns.
func TestLuaPatterns(t *testing.T) {
	pair, err := NewHarness(t, 2).conn("")
	if err != nil {
		t.Fatal(err)
	}
	for n := range campaign.Seeds(t, 50) {
		seed := strconv.FormatUint(n, 10)
		found := bothLists(t, pair, "seed "+seed, "EVAL", matchPatterns, "0", seed)
		for j, a := range found[ours] {
			if b := found[real][j]; string(a.Text) != string(b.Text) {
				t.Fatalf("seed %s:\nours %s\nreal %s", seed, a.Text, b.Text)
			}
		}
	}
}

// bothLists sends a command to both servers and expects arrays of equal length. The argument about describes the
// command in failure messages.
func bothLists(t *testing.T, pair *[sides]*oracle.Client, about string, argv ...string) (lists [sides][]oracle.Reply) {
	t.Helper()
	for _, c := range pair {
		if err := c.Send(argv...); err != nil {
			t.Fatal(err)
		}
	}
	for side, c := range pair {
		reply, err := c.Read()
		if err != nil || len(reply.Elems) == 0 {
			t.Fatalf("%s, %s: %s, %v", about, sideNames[side], reply, err)
		}
		lists[side] = reply.Elems
	}
	if len(lists[ours]) != len(lists[real]) {
		t.Fatalf("%s: %d elements and %d", about, len(lists[ours]), len(lists[real]))
	}
	return lists
}
