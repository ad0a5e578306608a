package directory

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// A machine has a server and its files, simulated or real.
type machine interface {
	// start returns false if the server refuses to start.
	start(options ...string) bool
	must(argv ...string) oracle.Reply
	read() data
	stop(how action)
	changeFiles(a action)
	// pause lets the time pass that an operator needs for the next command.
	pause()
}

// An outcome is how a sequence has ended.
type outcome struct {
	starts      int // that have given the intended data
	isRefusal   bool
	isAmbiguous bool   // see recent
	fault       string // empty if the model allows the outcome
}

// play runs the prologue and a sequence, and then restarts the server, after a kill if it is running. It ends at the
// first start that does not give the intended data.
func play(on machine, p profile, sequence []action) (result outcome) {
	m := &model{profile: p}
	start := func() bool {
		options := []string{"--appendonly", yesOrNo(m.appendOnly)}
		if !m.hasSaveRules {
			options = append(options, "--save", "")
		}
		result.isAmbiguous = m.dir.isAmbiguous
		want, mayRefuse := m.start()
		if result.isRefusal = !on.start(options...); result.isRefusal && !mayRefuse {
			result.fault = "the server refuses to start"
		} else if result.isRefusal {
			return false
		} else if got := on.read(); got != want {
			result.fault = fmt.Sprintf("start %d gives the writes %q, want %q", result.starts+1, got, want)
		}
		if result.fault == "" {
			result.starts++
		}
		return result.fault == ""
	}
	for i, a := range slices.Concat(prologue, sequence) {
		needsServer := slices.Contains([]action{write, save, terminate, noSave, kill, powerOff}, a)
		if needsServer && !m.isRunning && !start() {
			return result
		}
		perform(on, m, a, strconv.Itoa(i))
		if i >= len(prologue)-1 || a == backUp {
			on.pause()
		}
	}
	if m.isRunning {
		perform(on, m, kill, "")
	}
	start()
	return result
}

// perform applies an action to the machine and to the model. number is the value of a write.
func perform(on machine, m *model, a action, number string) {
	switch a {
	case write:
		on.must("RPUSH", "writes", number)
		m.write(data(number + " "))
		return
	case save:
		on.must("SAVE")
	case terminate, noSave, kill, powerOff:
		on.stop(a)
	case toggleAOF:
		if m.isRunning {
			on.must("CONFIG", "SET", "appendonly", yesOrNo(!m.appendOnly))
		}
	case unpack:
		if m.isRunning {
			perform(on, m, kill, "")
			on.pause()
		}
		on.changeFiles(a)
	default:
		// Without dump.rdb there is nothing to back up, and unpacking could not remove a later one.
		if m.leavesNoTrace(a) || (m.dir.rdb.serial == 0 && (a == backUp || a == pack)) {
			return
		}
		on.changeFiles(a)
	}
	m.apply(a)
}

func yesOrNo(on bool) string { return map[bool]string{true: "yes", false: "no"}[on] }

// toData converts the reply to LRANGE.
func toData(list oracle.Reply) (d data) {
	for _, element := range list.Elems {
		d += data(element.Text) + " "
	}
	return d
}

func randomSequence(rng *rand.Rand, length int) (sequence []action) {
	for range length {
		sequence = append(sequence, allActions[rng.IntN(len(allActions))])
	}
	return sequence
}
