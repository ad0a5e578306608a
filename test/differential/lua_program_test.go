package differential

import (
	"fmt"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// runPrograms is a script that runs programs and returns each result as a string.
const runPrograms = `
local function text(v, depth)
	local kind = type(v)
	if kind == 'number' then return tostring(v) end
	if kind == 'string' then return string.format('%q', v) end
	if kind ~= 'table' then return kind == 'boolean' and tostring(v) or kind end
	if depth > 3 then return '...' end
	local fields, n = {}, 0
	for k, e in next, v do
		n = n + 1
		if type(k) == 'table' or type(k) == 'function' then return 'a table with addresses' end
		if n < 30 then fields[n] = text(k, depth + 1) .. '=' .. text(e, depth + 1) end
	end
	return '{' .. table.concat(fields, ',') .. '}#' .. #v
end
local function all(...)
	local values = {}
	for i = 1, select('#', ...) do values[i] = text((select(i, ...)), 0) end
	return table.concat(values, ' ')
end
local out = {}
for i = 1, #ARGV do
	local f, wrong = loadstring(ARGV[i], '=program')
	out[i] = f and all(pcall(f)) or wrong
end
return out`

// TestLuaPrograms compares the results and error messages of generated programs.
func TestLuaPrograms(t *testing.T) {
	pair, err := NewHarness(t, 2).conn("")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range pair {
		c.Timeout = 5 * time.Minute // some programs repeatedly double a table
	}
	const batch = 100 // programs per seed
	for seed := range campaign.Seeds(t, 1500) {
		argv := []string{"EVAL", runPrograms, "0"}
		for i := range uint64(batch) {
			argv = append(argv, newLuaProgram(seed*batch+i))
		}
		results := bothLists(t, pair, fmt.Sprintf("the programs of seed %d", seed), argv...)
		for i := range batch {
			a, b := results[ours][i].Text, results[real][i].Text
			if string(a) != string(b) {
				t.Fatalf("program %d:\n%s\nours %s\nreal %s", i, argv[3+i], a, b)
			}
		}
	}
}
