package backup

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/tooltest"
)

// This file has the events of a campaign that tempt a backup to guess, and the checks that would catch it.

// wantLatest expects a restore without a time or a position to give the state of a checkpoint.
func (v *viewer) wantLatest(r *repository, m checkpoint, flags ...string) {
	r.t.Helper()
	check(r.t, v.restore(r, flags...))
	if got, err := digestOf(r.t, v.Server, v.c); err != nil || got != m.digest {
		r.t.Fatalf("the latest state is not that at %s: %v\n%+v", m.position, err, r.list())
	}
}

// restoreLatest expects the source's present state, after a decision if recorded writes were lost.
func (h *history) restoreLatest(present checkpoint) {
	if h.lost == "" && h.viewer.Name == "ours" { // the others do not always know their history
		// The record that a new base supersedes the old timeline is stored after that base.
		h.repo.await("that one timeline is the latest", func(l listing) bool { return l.Undecided == nil })
	}
	undecided := h.repo.list().Undecided
	if h.lost != "" && !slices.Contains(undecided, h.lost) {
		h.t.Fatalf("writes of %s were lost, but the choices are %q", h.lost, undecided)
	}
	if h.lost != "" {
		wantRefusalWith(h.t, h.viewer.restore(h.repo), h.lost)
	}
	for _, id := range undecided {
		if id != present.id {
			h.repo.must("retire", "--timeline", id)
		}
	}
	h.lost = ""
	h.viewer.wantLatest(h.repo, present)
}

// restoreOfferedTimes restores random times that list offers.
func (h *history) restoreOfferedTimes() {
	l := h.repo.list()
	for _, r := range l.Ranges {
		for range h.batch {
			if at := r.From.Add(time.Duration(h.rng.Int64N(int64(r.To.Sub(r.From)) + 1))); l.offers(at) {
				h.repo.must("restore", append(timeFlag(at), "--dry-run", "--allow-empty")...)
			}
		}
	}
}

// forgetOptions runs the program without its retention, its recipient and its spool for a while.
func (h *history) forgetOptions() {
	p := h.programs[0]
	p.stop()
	config, known, options := h.repo.must("configure"), h.repo.objects(), p.options
	p.options = nil
	p.start("--spool", h.t.TempDir())
	h.write()
	h.awaitStored()
	p.stop()
	if got := h.repo.must("configure"); !bytes.Equal(got, config) {
		h.t.Errorf("the configuration has changed from\n%sto\n%s", config, got)
	}
	for _, name := range h.repo.objectsWhere(func(o format.Object) bool { return o.LastWrite > o.Start }) {
		data, err := os.ReadFile(filepath.Join(h.repo.dir, name))
		check(h.t, err)
		if h.repo.recipient != "" && !slices.Contains(known, name) && !bytes.Contains(data, []byte("age-encryption")) {
			h.t.Errorf("%s is not encrypted", name)
		}
	}
	p.options = options
	p.start()
}

func (h *history) addSecondDataset() { h.repo.wantOtherDataset(h.viewer.Server) }

// wantOtherDataset expects that the repository refuses a server, and the retention that comes with it.
func (r *repository) wantOtherDataset(s *tooltest.Server) {
	r.t.Helper()
	out, err := r.once("run", s.Addr, "--retain", "1s", "--spool", r.t.TempDir())
	if err == nil || !bytes.Contains(out, []byte("holds another dataset")) {
		r.t.Fatalf("got %v and %q, want a refusal", err, out)
	}
	if config := r.must("configure"); bytes.Contains(config, []byte("Retain: 1s")) {
		r.t.Errorf("the refused run has changed the configuration:\n%s", config)
	}
}

// once runs a subcommand that records a source, and must exit by itself.
func (r *repository) once(subcommand, source string, flags ...string) ([]byte, error) {
	args := append([]string{subcommand, source, r.writeTo}, flags...)
	return run(r.t, tooltest.Command{Program: "redis-backup", Args: args, Env: r.writeEnv})
}

// rollBack lets the source return empty or with older data. A group does neither.
func (h *history) rollBack() {
	p, ok := h.source.(*pair)
	if !ok {
		return
	}
	var snapshot []byte
	if h.rng.IntN(2) == 0 {
		p.awaitHealthy()
		snapshot = p.master().Save()
	}
	h.write()
	h.lost = h.awaitStored().id
	p.restart(snapshot)
	h.awaitStored()
	h.write()
}

// correctClock makes it look as if the program's clock had been ahead or behind during a failover.
func (h *history) correctClock() {
	p := h.programs[0]
	shift := []time.Duration{time.Hour, -time.Hour}[h.rng.IntN(2)]
	p.stop()
	h.repo.shiftTimes(func(time.Time) time.Duration { return shift })
	p.start()
	h.failOver()
	h.restoreLatest(h.awaitStored())
	p.stop()
	h.restoreCheckpoints()
	h.restoreOfferedTimes()
	h.repo.shiftTimes(func(t time.Time) time.Duration { // the other events rely on the times
		if time.Since(t).Abs() > time.Hour/2 {
			return -shift
		}
		return 0
	})
	p.start()
}

var nameInHeader = regexp.MustCompile(`v1/[\w/.-]+`)

// shiftTimes rewrites all objects as a writer with another clock would have made them.
func (r *repository) shiftTimes(shift func(time.Time) time.Duration) {
	rename := func(name []byte) []byte {
		o, _ := format.ParseName(string(name))
		o.From, o.To = o.From.Add(shift(o.From)), o.To.Add(shift(o.From))
		return []byte(o.Name())
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	for _, name := range r.objects() {
		data, err := os.ReadFile(filepath.Join(r.dir, name))
		check(r.t, err)
		var sum uint32
		for rest, startsFrame := data, true; len(rest) > 0; {
			if startsFrame {
				rest, sum = rest[len("RBAK"):], 0
			}
			block := rest[:4+binary.BigEndian.Uint32(rest)]
			if startsFrame {
				copy(block, nameInHeader.ReplaceAllFunc(block, rename))
			}
			sum = crc32.Update(sum, table, block)
			binary.BigEndian.PutUint32(rest[len(block):], sum)
			rest, startsFrame = rest[len(block)+4:], len(block) == 4
		}
		check(r.t, os.Remove(filepath.Join(r.dir, name)))
		check(r.t, os.WriteFile(filepath.Join(r.dir, string(rename([]byte(name)))), data, 0o600))
	}
}
