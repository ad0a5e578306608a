package differential

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

const sequenceLength = 60

// TestGenerated runs random command sequences.
func TestGenerated(t *testing.T) { playGenerated(t, *realFlag, *onlyFlag, 1000) }

// TestGeneratedRedis88 compares with the Redis version that Vermilion reports, which has more commands than Redis 8.0.
func TestGeneratedRedis88(t *testing.T) { playGenerated(t, oracletest.Redis88, *onlyFlag, 1000) }

// TestGeneratedForValkey covers the commands that Valkey has and Redis 8.0 lacks or answers differently.
func TestGeneratedForValkey(t *testing.T) {
	const only = `^(delifeq|msetex|httl|hpersist|hgetdel|getex|script.show|set|get|del)$`
	playGenerated(t, oracletest.Valkey9, only, 250)
}

// playGenerated compares Vermilion with a server on sequences of the commands whose names match the pattern only. The
// full campaign has fullSize sequences.
func playGenerated(t *testing.T, server, only string, fullSize int) {
	playGeneratedOn(t, generatedHarness(t, server), server, only, fullSize)
}

// playGeneratedOn is like playGenerated, with a harness whose reference server is the given one.
func playGeneratedOn(t *testing.T, w *Harness, server, only string, fullSize int) {
	specs, err := Generable(w.sides[real])
	if err != nil {
		t.Fatal(err)
	}
	wanted, err := regexp.Compile(only)
	if err != nil {
		t.Fatal(err)
	}
	specs = slices.DeleteFunc(specs, func(s Spec) bool { return !wanted.MatchString(s.Name) })
	t.Logf("%d commands to choose from", len(specs))
	for seed := range campaign.Seeds(t, fullSize) {
		w.proto = 2 + int(seed%2)
		playSequence(t, w, server, specs, seed)
	}
}

// generatedHarness returns a harness for a reference server given by its oracletest name or by its path. For Valkey, it
// configures Vermilion to reply as Valkey does.
func generatedHarness(t *testing.T, server string) *Harness {
	ours, theirs := oracle.Ours(t), oracle.Binary{Name: "real", Path: server}
	switch server {
	case oracletest.Valkey9:
		ours.Args = []string{"--compatibility", "valkey"}
		fallthrough
	case oracletest.Redis8, oracletest.Redis88:
		theirs = oracle.Newer(t, server)
	}
	return newProcesses(t, 2, ours, theirs, nil, false)
}

// playSequence runs the sequence for one seed, and reports the first difference for each command.
func playSequence(t *testing.T, w *Harness, server string, specs []Spec, seed uint64) {
	t.Helper()
	steps, err := Sequence(seed, specs, sequenceLength, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	// LASTID leaves another counter than in Redis; see TestDiffLagAfterClaim.
	steps = slices.DeleteFunc(steps, func(s Step) bool { return slices.Contains(s.Argv, "LASTID") })
	if server == oracletest.Redis8 {
		steps = slices.DeleteFunc(steps, func(s Step) bool { return hasFlexibleFieldOptions(s.Argv) || isNumericSort(s.Argv) })
	}
	if server == oracletest.Redis88 {
		steps = slices.DeleteFunc(steps, func(s Step) bool { return isConditionalIncrex(s.Argv) })
	}
	if server == oracletest.Valkey9 {
		steps = slices.DeleteFunc(steps, func(s Step) bool { return lacksFieldsKeyword(s.Argv) })
	}
	if err := w.Reset(); err != nil {
		t.Fatal(err)
	}
	found, err := w.Play(steps)
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if server == oracletest.Redis88 {
		found = slices.DeleteFunc(found, isEmbstrLimit)
	}
	replay := replayCommand(t, seed)
	shown := map[string]bool{}
	for _, d := range found {
		argv := d.Steps[len(d.Steps)-1].Argv
		name := strings.ToLower(argv[0])
		if shown[name] {
			continue
		}
		shown[name] = true
		if d, err = w.ShrinkReply(d); err != nil {
			t.Fatal(err)
		}
		Report(t, []Difference{d}, replay)
	}
	if len(found) > 0 || w.broken {
		return
	}
	a, b, err := w.CompareState()
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if a == b {
		return
	}
	d, err := w.ShrinkState(Difference{Steps: steps, State: true, Ours: a, Real: b})
	if err != nil {
		t.Fatal(err)
	}
	Report(t, []Difference{d}, replay)
}

// isConditionalIncrex reports whether argv is INCREX with Valkey's NX or XX, which Redis refuses and we accept.
func isConditionalIncrex(argv []string) bool {
	isCondition := func(arg string) bool { return strings.EqualFold(arg, "NX") || strings.EqualFold(arg, "XX") }
	return strings.EqualFold(argv[0], "INCREX") && slices.ContainsFunc(argv, isCondition)
}

// isNumericSort reports whether argv is SORT without ALPHA. Redis 8.0 takes an empty element for 0. Redis 8.8.0 and
// Valkey 9.1.0 refuse it, and so do we.
func isNumericSort(argv []string) bool {
	isAlpha := func(arg string) bool { return strings.EqualFold(arg, "ALPHA") }
	return strings.HasPrefix(strings.ToUpper(argv[0]), "SORT") && !slices.ContainsFunc(argv, isAlpha)
}

// lacksFieldsKeyword reports whether argv has another word in the place of FIELDS, which Valkey 9.1.0 overlooks.
func lacksFieldsKeyword(argv []string) bool {
	return slices.Contains([]string{"HGETDEL", "HPERSIST", "HTTL"}, strings.ToUpper(argv[0])) &&
		len(argv) > 2 && !strings.EqualFold(argv[2], "FIELDS")
}

// hasFlexibleFieldOptions reports whether argv is a command of the HEXPIRE family with a repeated condition, or with a
// condition after its fields. Redis 8.0 refuses these forms; Redis 8.8.0 accepts them, and so do we.
func hasFlexibleFieldOptions(argv []string) bool {
	family := []string{"hexpire", "hpexpire", "hexpireat", "hpexpireat"}
	if !slices.Contains(family, strings.ToLower(argv[0])) {
		return false
	}
	isCondition := func(arg string) bool {
		return slices.Contains([]string{"nx", "xx", "gt", "lt"}, strings.ToLower(arg))
	}
	const afterCondition = 4 // HEXPIRE key seconds NX
	return len(argv) > afterCondition && slices.ContainsFunc(argv[afterCondition:], isCondition)
}

// This sequence has HPEXPIREAT with NX twice.
func TestRepeatedFieldCondition(t *testing.T) { campaign.Replay(t, 339964131, TestGenerated) }

// This sequence has HSETEX with a time in the past, and a value that is too long for a listpack.
func TestEncodingAfterPastExpiry(t *testing.T) { campaign.Replay(t, 196969159, TestGeneratedRedis88) }

// isEmbstrLimit reports whether a difference arises because Redis 8.8 counts the key's length towards the limit of the
// embstr encoding. Vermilion keeps the limit of earlier versions, with which TestGenerated compares it.
func isEmbstrLimit(d Difference) bool {
	argv := d.Steps[len(d.Steps)-1].Argv
	return strings.EqualFold(argv[0], "object") && d.Ours == `$"embstr"` && d.Real == `$"raw"`
}

// This sequence asks for the encoding of a string of 36 bytes.
func TestEmbstrLimit(t *testing.T) { campaign.Replay(t, 291017690, TestGeneratedRedis88) }

// replayCommand returns the shell command that runs t with one seed.
func replayCommand(t *testing.T, seed uint64) string {
	command := fmt.Sprintf("VERMILION_SEED=%d VERMILION_SCALE=0 go test -C test ./differential -run '^%s$'", seed, t.Name())
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "only" || f.Name == "real" {
			command += fmt.Sprintf(" -%s '%s'", f.Name, f.Value)
		}
	})
	return command
}

// A seed must always produce the same commands, or reports could not be replayed. The specs come from the reference
// server, so this test does not start Vermilion.
func TestSequenceIsReplayable(t *testing.T) {
	honest := newFaultyProxy(t, "", nil)
	w := newHarness([sides]Side{ours: honest, real: honest}, 2)
	specs, err := Generable(w.sides[real])
	if err != nil {
		t.Fatal(err)
	}
	if len(specs) < 150 {
		t.Errorf("only %d commands can be generated", len(specs))
	}
	now := time.Now()
	text := func(seed uint64) string {
		steps, err := Sequence(seed, specs, 200, now)
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		for _, s := range steps {
			b.WriteString(s.String() + "\n")
		}
		return b.String()
	}
	first, again, other := text(1), text(1), text(2)
	if first != again {
		t.Error("the same seed makes other commands")
	}
	if first == other {
		t.Error("another seed makes the same commands")
	}
}
