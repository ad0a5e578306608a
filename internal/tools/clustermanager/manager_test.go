package clustermanager

import (
	"bufio"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// fakeNode is a Conn that answers each command immediately.
type fakeNode struct {
	answer  func(args []string) resp.Value
	replies []resp.Value
}

func (f *fakeNode) Send(args ...string) { f.replies = append(f.replies, f.answer(args)) }
func (f *fakeNode) Flush() error        { return nil }
func (f *fakeNode) Close() error        { return nil }

func (f *fakeNode) Reply() (v resp.Value, err error) {
	v, f.replies = f.replies[0], f.replies[1:]
	return v, nil
}

func refused(text string) resp.Value { return resp.Value{Type: resp.TypeError, Str: text} }
func bulk(text string) resp.Value    { return resp.Value{Type: resp.TypeBulk, Str: text} }

// TestMoveFailsMidway checks that when a key is rejected during a move, the slot is not reassigned and the error names
// it.
func TestMoveFailsMidway(t *testing.T) {
	from, to := &plan.Node{ID: "aa", Host: "a"}, &plan.Node{ID: "bb", Host: "b"}
	from.Slots.Add(7)
	node := &fakeNode{answer: func(args []string) resp.Value {
		switch {
		case args[0] == "SELECT":
			return refused("ERR SELECT is not allowed in cluster mode")
		case args[0] == "MIGRATE":
			return refused("IOERR error or timeout reading to target instance")
		case args[1] == "GETKEYSINSLOT":
			return resp.Value{Type: resp.TypeArray, Elems: []resp.Value{bulk("key")}}
		case args[3] == "NODE":
			t.Errorf("%q", args)
		}
		return resp.Value{Type: resp.TypeStatus, Str: "OK"}
	}}
	m := Manager{Out: bufio.NewWriter(&strings.Builder{}), nodes: []*plan.Node{from, to}, conns: map[*plan.Node]Conn{from: node, to: node}}
	err := m.moveSlot(7, from, to, true)
	if err == nil || !strings.Contains(err.Error(), "IOERR") || !strings.Contains(err.Error(), "Slot 7 may be left open") {
		t.Error(err)
	}
	if !from.Slots.Has(7) || to.Slots.Has(7) {
		t.Error("the slot changed owner, want it to stay with the source")
	}
	err = m.runStep(plan.Step{Action: plan.MoveKeys, Slot: 7, Node: from, To: to})
	if err == nil || !strings.Contains(err.Error(), "IOERR") {
		t.Errorf("moving keys: got %v, want IOERR", err)
	}
}

// TestMoveWithoutSelect checks that no keys move unless the user can SELECT every database.
func TestMoveWithoutSelect(t *testing.T) {
	for _, allowed := range []int{0, 1} {
		from, to := &plan.Node{ID: "aa", Host: "a"}, &plan.Node{ID: "bb", Host: "b"}
		changed := false
		node := &fakeNode{answer: func(args []string) resp.Value {
			if args[0] == "SELECT" {
				if args[1] > strconv.Itoa(allowed) {
					return refused("NOPERM User eve has no permissions to run the 'select' command")
				}
			} else if args[1] != "GETKEYSINSLOT" {
				changed = changed || args[3] == "NODE" || allowed == 0
			}
			return resp.Value{Type: resp.TypeStatus, Str: "OK"}
		}}
		out := bufio.NewWriter(&strings.Builder{})
		m := Manager{Out: out, conns: map[*plan.Node]Conn{from: node, to: node}}
		err := m.moveSlot(7, from, to, false)
		if err == nil || !strings.Contains(err.Error(), "NOPERM") || !strings.Contains(err.Error(), "the right to SELECT") {
			t.Errorf("database %d allowed: %v", allowed, err)
		}
		if changed {
			t.Errorf("database %d allowed: the slot was touched", allowed)
		}
	}
}

func TestPromptsEndAtEOF(t *testing.T) {
	target, source := &plan.Node{ID: "aa"}, &plan.Node{ID: "bb"}
	for _, c := range []struct {
		input   string
		sources int // -1 for an error
	}{
		{"bb\ndone\n", 1}, {"bb\nBB\ndone\n", 1}, {"aa\nbb\ndone\n", 1}, {"all", 1}, {"done\n", 0}, {"", -1}, {"bb\n", -1}, {"cc\ndone\n", -1},
	} {
		m := Manager{
			In: bufio.NewReader(strings.NewReader(c.input)), Out: bufio.NewWriter(&strings.Builder{}),
			nodes: []*plan.Node{target, source},
		}
		sources, err := m.askSources(target)
		if (err != nil) != (c.sources < 0) || (err == nil && len(sources) != c.sources) {
			t.Errorf("%q: %v, %v", c.input, sources, err)
		}
	}
}

func TestNodeJSON(t *testing.T) {
	n := &plan.Node{
		ID: "aa", Host: "::1", Port: 7000, Flags: []string{"master"}, Epoch: 3,
		Migrating: []plan.OpenSlot{{Slot: 1, Other: "bb"}, {Slot: 2, Other: "cc"}}, Importing: []plan.OpenSlot{{Slot: 9, Other: "bb"}},
	}
	for _, slot := range []int{0, 1, 2, 7} {
		n.Slots.Add(slot)
	}
	var got struct {
		Replicate            *string
		Slots                [][]int
		Errors               int `json:"cluster_errors"`
		Migrating, Importing map[string]string
	}
	if err := json.Unmarshal([]byte(nodeJSON(n, 2)), &got); err != nil {
		t.Fatal(err, nodeJSON(n, 2))
	}
	if got.Replicate != nil || len(got.Slots) != 2 || got.Errors != 2 || got.Migrating["2"] != "cc" || got.Importing["9"] != "bb" {
		t.Errorf("%+v", got)
	}
}

// TestMoveAtomically checks that slots move atomically if the source supports it, and otherwise key by key unless
// AtomicOnly is set. A canceled migration has no fallback.
func TestMoveAtomically(t *testing.T) {
	for _, c := range []struct {
		answer, state, message string
		only, whole            bool
		fails                  string
	}{
		{state: "success", whole: true},
		{answer: "ERR unknown subcommand 'migrateslots'. Try CLUSTER HELP."},
		{answer: "ERR unknown subcommand 'migrateslots'. Try CLUSTER HELP.", only: true, fails: "unknown subcommand"},
		{state: "failed", message: "connect to node bb: refused"},
		{state: "failed", message: "connect to node bb: refused", only: true, fails: "connect to node bb"},
		{state: "cancelled", fails: "has been cancelled"},
	} {
		from, to := &plan.Node{ID: "aa", Host: "a", Port: 1}, &plan.Node{ID: "bb", Host: "b", Port: 2}
		keyByKey := 0
		node := &fakeNode{answer: func(args []string) resp.Value {
			switch args[1] {
			case "1":
				return refused("ERR DB index is out of range")
			case "COUNTKEYSINSLOT":
				return resp.Value{Type: resp.TypeInt, Int: 3}
			case "MIGRATESLOTS":
				if want := "CLUSTER MIGRATESLOTS SLOTSRANGE 5 6 9 9 NODE bb"; strings.Join(args, " ") != want {
					t.Errorf("%q, want %s", args, want)
				}
				if c.answer != "" {
					return refused(c.answer)
				}
			case "GETSLOTMIGRATIONS":
				job := resp.Value{Type: resp.TypeArray}
				for _, word := range []string{"slot_ranges", "5-6 9-9", "state", c.state, "message", c.message} {
					job.Elems = append(job.Elems, bulk(word))
				}
				return resp.Value{Type: resp.TypeArray, Elems: []resp.Value{job}}
			case "NODES":
				return bulk("aa a:1@2 myself,master - 0 0 1 connected\n")
			case "SETSLOT":
				if args[3] == "MIGRATING" {
					keyByKey++
				}
			}
			return resp.Value{Type: resp.TypeStatus, Str: "OK"}
		}}
		var out strings.Builder
		m := Manager{
			Options: Options{AtomicOnly: c.only}, Out: bufio.NewWriter(&out), nodes: []*plan.Node{from, to},
			conns: map[*plan.Node]Conn{from: node, to: node}, keyByKey: map[*plan.Node]bool{},
		}
		var steps []plan.Step
		for _, slot := range []int{5, 6, 9} {
			from.Slots.Add(slot)
			steps = append(steps, plan.Step{Action: plan.MoveSlot, Slot: slot, Node: from, To: to})
		}
		err := m.moveSlots(steps, true)
		m.Out.Flush()
		if c.fails != "" {
			if err == nil || !strings.Contains(err.Error(), c.fails) || keyByKey != 0 || from.Slots.Len() != 3 {
				t.Errorf("%+v: %v, and %d slots moved key by key", c, err, keyByKey)
			}
			continue
		}
		if err != nil || to.Slots.Len() != 3 || from.Slots.Len() != 0 || (keyByKey == 0) != c.whole {
			t.Errorf("%+v: %v, %d slots moved key by key", c, err, keyByKey)
		}
		if c.whole && !strings.Contains(out.String(), "Moving slot 9 from a:1 to b:2: ...\n") {
			t.Errorf("unexpected output: %s", out.String())
		}
		if said := strings.Contains(out.String(), c.message); !said {
			t.Errorf("%+v: unexpected output: %s", c, out.String())
		}
	}
}
