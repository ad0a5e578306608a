package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// streamCommands are the templates for TestGeneratedStreams. An uppercase word that is not a Redis keyword is a
// placeholder for a random value. Commands whose replies contain times are prefixed with a comparison mode.
var streamCommands = strings.Split(strings.TrimSpace(`
XADD KEY ID f N
XADD KEY ID f N
XADD KEY N-* f N
XADD KEY N-* f N
XADD KEY N-* f N g "" 17 N
XADD KEY MAXLEN NEAR N N-* f N
XADD KEY MINID NEAR ID N-* f N
XADD KEY MAXLEN ~ N LIMIT N N-* f N
XDEL KEY ID ID ID
XTRIM KEY MAXLEN NEAR N
XTRIM KEY MINID NEAR ID
XSETID KEY ID
XSETID KEY ID ENTRIESADDED N MAXDELETEDID ID
XGROUP CREATE KEY GROUP ID MKSTREAM
XGROUP CREATE KEY GROUP $ ENTRIESREAD N
XGROUP SETID KEY GROUP ID
XGROUP SETID KEY GROUP $ ENTRIESREAD N
XGROUP DESTROY KEY GROUP
XGROUP CREATECONSUMER KEY GROUP WHO
XGROUP DELCONSUMER KEY GROUP WHO
XREADGROUP GROUP GROUP WHO STREAMS KEY >
XREADGROUP GROUP GROUP WHO COUNT N STREAMS KEY >
XREADGROUP GROUP GROUP WHO COUNT N NOACK STREAMS KEY >
XREADGROUP GROUP GROUP WHO STREAMS KEY ID
XACK KEY GROUP ID ID ID
XCLAIM KEY GROUP WHO 0 ID ID
XCLAIM KEY GROUP WHO 0 ID ID FORCE
XAUTOCLAIM KEY GROUP WHO 0 END COUNT N
XPENDING KEY GROUP
!shape XPENDING KEY GROUP END END N
XRANGE KEY END END
XREVRANGE KEY END END COUNT N
XREAD COUNT N STREAMS a b ID ID
XREAD COUNT N STREAMS a b + ID
XLEN KEY
COPY KEY b REPLACE
DEBUG RELOAD`), "\n")

// newerStreamCommands are commands that Redis 8.0 lacks or answers differently. Producers add to the stream "future",
// whose IDs do not depend on the clock.
var newerStreamCommands = strings.Split(strings.TrimSpace(`
XINFO GROUPS KEY
XINFO STREAM KEY
!shape XINFO STREAM KEY FULL COUNT N
XADD KEY MAXLEN NEAR N REFS N-* f N
XADD KEY REFS MINID NEAR ID N-* f N
XTRIM KEY MAXLEN NEAR N REFS
XTRIM KEY REFS MINID NEAR ID
XDELEX KEY REFS IDS 2 ID ID
XACKDEL KEY GROUP REFS IDS 2 ID ID
XACKDEL KEY GROUP IDS 3 ID ID ID
!near=5000 XREADGROUP GROUP GROUP WHO CLAIM 0 STREAMS KEY >
!near=5000 XREADGROUP GROUP GROUP WHO COUNT N CLAIM 0 NOACK STREAMS KEY >
XNACK KEY GROUP RELEASE IDS 2 ID ID
XNACK KEY GROUP RELEASE IDS 2 ID ID FORCE
XNACK KEY GROUP RELEASE IDS 1 ID RETRYCOUNT N FORCE
XADD future IDMP WHO N * f N
XADD future IDMPAUTO WHO * f N
XCFGSET future IDMP-MAXSIZE N
XIDMPRECORD future WHO N 9000000000000-N
XINFO STREAM future`), "\n")

// isDeliveringCommand reports whether a word names a command that sets the delivery time of entries.
func isDeliveringCommand(word string) bool {
	return word == "XREADGROUP" || word == "XCLAIM" || word == "XAUTOCLAIM"
}

// streamWord expands a placeholder in streamCommands.
func streamWord(rng *rand.Rand, word string) string {
	id := func() string { return fmt.Sprintf("%d-%d", rng.IntN(30), rng.IntN(3)) }
	one := func(of ...string) string { return of[rng.IntN(len(of))] }
	switch word {
	case "KEY":
		return one("a", "a", "a", "b")
	case "GROUP":
		return one("g", "h")
	case "WHO":
		return one("x", "y", "z")
	case "NEAR":
		return one("~", "=")
	case "ID":
		return one(id(), id(), "0", fmt.Sprint(rng.IntN(30)))
	case "END":
		return one("-", "+", id(), "("+id())
	case "N":
		return fmt.Sprint(rng.IntN(12))
	case "N-*":
		return fmt.Sprintf("%d-*", rng.IntN(40))
	case "9000000000000-N":
		return fmt.Sprintf("9000000000000-%d", rng.IntN(9))
	case "REFS":
		return one("KEEPREF", "DELREF", "ACKED")
	case "RELEASE":
		return one("SILENT", "FAIL", "FATAL")
	}
	return word
}

// TestGeneratedStreams runs random commands on two streams. It uses few IDs, groups and consumers, so that the commands
// interact.
func TestGeneratedStreams(t *testing.T) { playStreams(t, oracletest.Redis8, streamCommands) }

// TestGeneratedStreamsRedis88 adds the commands that Redis 8.0 does not have.
func TestGeneratedStreamsRedis88(t *testing.T) {
	playStreams(t, oracletest.Redis88, slices.Concat(streamCommands, newerStreamCommands))
}

func playStreams(t *testing.T, server string, choices []string) {
	const commands = 80
	w := NewScriptHarness(t, 2, Script{Real: server})
	for seed := range campaign.Seeds(t, 300) {
		rng := rand.New(rand.NewPCG(seed, 2))
		script := []string{fmt.Sprintf("CONFIG SET stream-node-max-entries %d", []int{3, 5, 100}[seed%3]), "XADD future 9000000000000-0 f v"}
		for range commands {
			words := strings.Fields(choices[rng.IntN(len(choices))])
			for i, word := range words {
				if i > 0 && words[i-1] == "XREADGROUP" {
					continue // this word is the keyword GROUP, not a placeholder
				}
				words[i] = streamWord(rng, word)
			}
			if server == oracletest.Redis88 && slices.ContainsFunc(words, isDeliveringCommand) {
				script = append(script, withoutTies(words)...)
			} else {
				script = append(script, strings.Join(words, " "))
			}
		}
		parsed, err := ParseScript(strings.Join(script, "\n"))
		if err != nil {
			t.Fatal(err)
		}
		if w.group != nil {
			w.tainted = false // founding a group is slow, and each script overrides the configuration of the last
		}
		if err := w.Reset(); err != nil {
			t.Fatal(err)
		}
		found, err := w.Play(parsed.Steps)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if len(found) == 0 {
			continue
		}
		d, err := w.ShrinkReply(found[0])
		if err != nil {
			t.Fatal(err)
		}
		Report(t, []Difference{d}, replayCommand(t, seed))
	}
}

// withoutTies returns the lines for a delivering command, such that entries that share a delivery time were delivered
// in the order of their IDs. Only then do both servers claim them in the same order; see TestDiffClaimOrder.
func withoutTies(words []string) []string {
	const pause = "DEBUG SLEEP 0.002"
	if words[0] == "XCLAIM" {
		slices.SortFunc(words[5:7], func(a, b string) int { return slices.Compare(idParts(a), idParts(b)) })
	}
	lines := []string{strings.Join(words, " "), pause}
	if slices.Contains(words, "CLAIM") {
		key, group, consumer := words[len(words)-2], words[3], words[4]
		lines = append(lines, fmt.Sprintf("XAUTOCLAIM %s %s %s 0 - JUSTID", key, group, consumer), pause)
	}
	return lines
}

// idParts returns the time and the sequence number of a stream ID.
func idParts(id string) []uint64 {
	parts := make([]uint64, 2)
	_, _ = fmt.Sscanf(id, "%d-%d", &parts[0], &parts[1]) // a missing part is 0
	return parts
}
