package command

import (
	"strings"
	"testing"
)

func TestHimport(t *testing.T) {
	for _, entries := range []int{512, 0} {
		r := newRunner(t).logged()
		r.c.Cfg.HashMaxListpackEntries = entries
		r.c.Fieldsets = &Fieldsets{}
		r.want("HIMPORT PREPARE u name email age", "+OK|")
		r.want("HIMPORT PREPARE v b a", "+OK|")
		r.want("HIMPORT SET k u alice a@b 30", "+OK|")
		r.want("HSET old x 1", ":1|")
		r.want("PEXPIRE old 1000", ":1|")
		r.log, r.events = nil, nil
		r.want("HIMPORT SET old v 2 1", "+OK|")
		if got := strings.Join(r.log, "; "); got != "DEL old; HSET old a 1 b 2" {
			t.Errorf("the log has %q", got)
		}
		if got := strings.Join(r.events, "; "); got != "hset old" {
			t.Errorf("events %q", got)
		}
		r.want("PTTL old", ":-1|")
		r.want("HMGET k name email age", "*3|$5|alice|$3|a@b|$2|30|")
		r.want("SET str v", "+OK|")
		for command, err := range map[string]string{
			"HIMPORT PREPARE w a b a": "ERR duplicate field name in fieldset",
			"HIMPORT SET k w 1 2 3":   "ERR no such fieldset",
			"HIMPORT SET k v 1":       "ERR value count does not match fieldset field count",
			"HIMPORT SET str v 1 2":   ErrWrongType,
		} {
			r.want(command, "-"+err+"|")
		}
		memory := r.c.Fieldsets.Memory
		r.want("HIMPORT PREPARE v b a", "+OK|")
		if r.c.Fieldsets.Memory != memory {
			t.Error("a replaced fieldset still counts toward memory")
		}
		r.want("HIMPORT DISCARD v", ":1|")
		r.want("HIMPORT DISCARD v", ":0|")
		r.want("HIMPORT DISCARDALL", ":1|")
		r.want("HIMPORT SET k u 1 2 3", "-ERR no such fieldset|")
		if r.c.Fieldsets.Memory != 0 {
			t.Errorf("fieldset memory = %d with no fieldsets, want 0", r.c.Fieldsets.Memory)
		}
	}
}
