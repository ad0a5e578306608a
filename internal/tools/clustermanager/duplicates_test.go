package clustermanager

import (
	"bufio"
	"io"
	"maps"
	"slices"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// A fakeSlot is the keys and values that a node has in one slot.
type fakeSlot map[string]string

// answer runs a command of a slot migration. MIGRATE moves keys to target.
func (s fakeSlot) answer(args []string, target fakeSlot) resp.Value {
	switch args[0] {
	case "ASKING":
	case "CLUSTER": // GETKEYSINSLOT
		list := resp.Value{Type: resp.TypeArray}
		for _, key := range slices.Sorted(maps.Keys(s)) {
			list.Elems = append(list.Elems, bulk(key))
		}
		return list
	case "DUMP":
		return bulk(s[args[1]])
	case "PTTL":
		return resp.Value{Type: resp.TypeInt, Int: -1}
	case "MIGRATE":
		return s.migrate(args, target)
	default:
		return refused("ERR unknown command")
	}
	return resp.Value{Type: resp.TypeStatus, Str: "OK"}
}

func (s fakeSlot) migrate(args []string, target fakeSlot) resp.Value {
	reply := resp.Value{Type: resp.TypeStatus, Str: "OK"}
	for _, key := range args[slices.Index(args, "KEYS")+1:] {
		switch {
		case s[key] == "":
		case target[key] != "" && !slices.Contains(args, "REPLACE"):
			reply = refused("ERR Target instance replied with error: BUSYKEY Target key name already exists.")
		default:
			target[key] = s[key]
			delete(s, key)
		}
	}
	return reply
}

// TestWriteAfterComparison checks that a client's write to the slot's owner survives if it arrives after the two
// copies of the key were found to be identical. Only a target that is not the owner may be overwritten.
func TestWriteAfterComparison(t *testing.T) {
	for _, ownerIsSource := range []bool{true, false} {
		src, dst := &plan.Node{Host: "a"}, &plan.Node{Host: "b"}
		onSrc := fakeSlot{"both": "old", "source": "1"}
		onDst := fakeSlot{"both": "old", "target": "2"}
		owner, onOwner := dst, onDst
		if ownerIsSource {
			owner, onOwner = src, onSrc
		}
		owner.Slots.Add(7)
		want := maps.Clone(onDst)
		want["source"] = "1"
		m := Manager{Out: bufio.NewWriter(io.Discard), conns: map[*plan.Node]Conn{
			src: &fakeNode{answer: func(args []string) resp.Value { return onSrc.answer(args, onDst) }},
			dst: &fakeNode{answer: func(args []string) resp.Value {
				if args[0] == "PTTL" { // the last read of the comparison
					onOwner["both"] = "new"
					want["both"] = "new"
				}
				return onDst.answer(args, nil)
			}},
		}}
		err := m.moveKeys(7, src, dst, false, false)
		if !maps.Equal(onDst, want) {
			t.Errorf("owner %s: the target has %v, want %v", owner.Host, onDst, want)
		}
		if moved := len(onSrc) == 0; moved != ownerIsSource || moved != (err == nil) {
			t.Errorf("owner %s: the source has %v, and the error is %v", owner.Host, onSrc, err)
		}
	}
}
