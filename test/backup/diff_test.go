package backup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/tooltest"
)

// wantDiff checks the output of diff without its last line, which has the times. Spaces do not matter.
func (s *script) wantDiff(since int, flags, want string) {
	s.t.Helper()
	args := append(strings.Fields(flags), "--since", stamp(s.at(since)))
	out := strings.TrimSpace(string(s.must("diff", args...)))
	got := out[:strings.LastIndex(out, "\n")+1]
	if strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(want), " ") {
		s.t.Errorf("diff %s: got\n%s\nwant\n%s", flags, out, want)
	}
}

const summaryHeader = " DB PREFIX ADDED CHANGED DELETED "

func TestDiff(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newScript(t, format.Single)
		s.base(format.Single, 1, "source", "t:a:quiet")
		s.log(format.Single, 2, "RENAME source same", "MSET t:a:1 1 t:b:1 1 ttl 1", "SET ends 1 PXAT "+s.deadline(4),
			"SADD set a b", "FT.CREATE index SCHEMA f TAG")
		s.log(format.Single, 5, "INCR same", "DECR same", "INCR t:a:1", "DEL t:b:1 ends", "SET t:a:\xff 1",
			"SET brief 1", "DEL brief set", "SADD set b a", "PEXPIREAT ttl "+s.deadline(100), "COPY same same DB 3")
		s.log(format.Single, 9, "FLUSHDB")
		until := "--until " + stamp(s.at(5))
		s.wantDiff(2, until, `deleted db 0 "ends" changed db 0 "t:a:1" added db 0 "t:a:\xff" deleted db 0 "t:b:1"
		changed db 0 "ttl" added db 3 "same"`+summaryHeader+`0 "" 0 1 1  0 "t:" 1 1 1  3 "" 1 0 0`)
		s.wantDiff(2, until+" --match t:* --summary --depth 2", summaryHeader+`0 "t:a:" 1 1 0  0 "t:b:" 0 0 1`)
		s.wantDiff(5, "--match t:* --summary", summaryHeader+`0 "t:" 0 0 3`)
		s.wantDiff(2, until+" --match same --match set --summary", summaryHeader+`3 "" 1 0 0`)

		out := s.must("diff", "--since", stamp(s.at(2)), "--until", stamp(s.at(5)), "--json")
		if want := `{"change":"added","db":0,"key":{"base64":"dDphOv8="}}`; !strings.Contains(string(out), want) {
			t.Errorf("got %s, want it to have %s", out, want)
		}
	})
}

func TestDiffIgnoresMigrations(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newClusterScript(t, 100)
		x, y := "{"+crc.SlotTag(99)+"}x", "{"+crc.SlotTag(99)+"}y"
		s.log("a", 5, "SET "+x+" 1 PXAT "+s.deadline(100_000), "SET "+y+" 1")
		s.log("b", 5)
		s.sample("a", 1, 0, 99)
		s.sample("b", 2, 100, crc.Slots-1)
		s.log("a", 10, "DEL "+x+" "+y)
		shifted := fmt.Sprint(s.at(100_000).UnixMilli() + 2) // MIGRATE sends a time to live
		s.log("b", 10, "RESTORE-ASKING "+x+" "+shifted+" 1 ABSTTL", "RESTORE-ASKING "+y+" 0 1", "INCR "+y)
		s.sample("a", 1, 0, 98)
		s.sample("b", 3, 99, crc.Slots-1)
		s.wantDiff(5, "", `changed db 0 "`+y+`"`+summaryHeader+`0 "" 0 1 0`)
	})
}

// With this memory and no tier, a restore fails; see TestRestoreUsesTier.
func TestDiffNeedsNoMemoryForOtherKeys(t *testing.T) {
	t.Parallel()
	s := newScript(t, format.Single)
	s.fillLarge(1)
	s.log(format.Single, 2, "APPEND large:7 x")
	s.wantDiff(1, "--summary --max-memory 130mb --tier-dir "+os.DevNull, summaryHeader+`0 "large:" 0 1 0`)
}
