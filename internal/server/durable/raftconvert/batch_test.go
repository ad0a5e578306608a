package raftconvert

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine/changelog"
)

const newHeaderSize = oldHeaderSize + 8

func oldEntry(term uint64, kind byte, end int, commands string) *pb.Entry {
	data := binary.LittleEndian.AppendUint64([]byte{kind}, uint64(end))
	data = binary.LittleEndian.AppendUint64(data, 1) // the clock
	return &pb.Entry{Term: &term, Data: append(data, commands...)}
}

// convertBatch converts the entries of one batch, and returns the kind and the data of each record.
func convertBatch(t *testing.T, c *conversion, entries ...*pb.Entry) (records []string) {
	t.Helper()
	start := c.offset
	var joined []byte
	var private int64
	for _, e := range entries {
		converted, err := c.convertEntry(e)
		if err != nil {
			t.Fatal(err)
		}
		joined = append(joined, converted.GetData()[newHeaderSize:]...)
		private = int64(binary.LittleEndian.Uint64(converted.GetData()[oldHeaderSize:]))
	}
	if end := start + int64(len(joined)) - private; end != c.offset {
		t.Errorf("the converted batch ends at offset %d, want %d", end, c.offset)
	}
	for len(joined) != 0 {
		r, rest, err := changelog.CutRecord(joined)
		if err != nil {
			t.Fatal(err)
		}
		records, joined = append(records, r.Kind, string(r.Data)), rest
	}
	return records
}

func command(args ...string) string { return string(resp.AppendCommand(nil, args...)) }

func TestBatchMayBeCutAnywhere(t *testing.T) {
	const message = "script-cache return 1"
	decoy := command("SET", "k", command("PING", message))
	commands := decoy + command("PING", message) + command("PING") + command("PING", "digest x")
	public := decoy + command("PING", strings.Repeat(" ", len(message))) + command("PING") + command("PING", "        ")
	want := []string{changelog.Commands, public, cacheKind, "return 1"}
	for i := 1; i < len(commands); i++ {
		for j := i + 1; j < len(commands); j++ {
			end := 100 + len(commands)
			got := convertBatch(t, &conversion{offset: 100}, oldEntry(1, entryContinues, end, commands[:i]),
				oldEntry(1, entryContinues, end, commands[i:j]), oldEntry(1, entryEndsBatch, end, commands[j:]))
			if !slices.Equal(got, want) {
				t.Fatalf("cut at %d and %d: got %q, want %q", i, j, got, want)
			}
		}
	}
}

func TestNewTermAbandonsUnfinishedBatch(t *testing.T) {
	c, set := new(conversion), command("SET", "k", "v")
	if _, err := c.convertEntry(oldEntry(1, entryContinues, 1000, command("PING", "script-flush ")+"*3\r")); err != nil {
		t.Fatal(err)
	}
	got := convertBatch(t, c, oldEntry(2, entryEndsBatch, len(set), set))
	if want := []string{changelog.Commands, set}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := convertBatch(t, c, oldEntry(2, entryEndsBatch, len(set), "")); len(got) != 0 {
		t.Errorf("an empty batch has become %q", got)
	}
}

func TestMalformedBatchIsRefused(t *testing.T) {
	for _, commands := range []string{
		command("SET", "k", "v")[:10], "*x\r\n", command("PING", "unknown "), command("PING", "state \x09"),
		"*2\r\n$4\r\nPING\r\n$-5\r\n",
	} {
		c := conversion{state: items{}}
		if _, err := c.convertEntry(oldEntry(1, entryEndsBatch, len(commands), commands)); err == nil {
			t.Errorf("%q is accepted", commands)
		}
	}
}
