package command

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/config"
)

// The expected documents follow the documentation of Redis 8.12. A replica gets them without the parameter.
func TestJSONCreatesPaths(t *testing.T) {
	var members strings.Builder // of an object that is stored in chunks
	for i := range 5000 {
		fmt.Fprintf(&members, `"m%d":%[1]d,`, i)
	}
	large := "{" + members.String()
	for _, test := range []struct{ before, line, reply, after string }{
		{``, `JSON.SET k $.x.y 1`, `+OK`, `{"x":{"y":1}}`},
		{``, `JSON.SET k $.x[0].y 1`, `-` + errJSONRoot, ``},
		{``, `JSON.SET k $` + strings.Repeat(".x", 128) + ` 1`, `-` + errJSONTooDeep, ``},
		{`{"x":{"w":0}}`, `JSON.SET k x.y.z 1 EX 9`, `+OK`, `{"x":{"w":0,"y":{"z":1}}}`},
		{large + `"x":{}}`, `JSON.SET k $.x.y.z 1`, `+OK`, large + `"x":{"y":{"z":1}}}`},
		{`{}`, `JSON.SET k $.x.y 1 PXAT 1`, `+OK`, ``},
		{`{}`, `JSON.SET k $.x.y 1 XX`, `$-1`, `{}`},
		{`{"x":0}`, `JSON.SET k $.x.y.z 1`, `$-1`, `{"x":0}`},
		{`[{},{"x":0},2]`, `JSON.SET k $[*].x 1`, `+OK`, `[{"x":1},{"x":1},2]`},
		{`[{},{"x":0},2]`, `JSON.SET k $[*].x 1 NX`, `+OK`, `[{"x":1},{"x":0},2]`},
		{`{"x":{"w":{}}}`, `JSON.SET k $..y 1`, `+OK`, `{"x":{"w":{"y":1},"y":1},"y":1}`},
		{`[{},{"x":{"w":0}}]`, `JSON.MERGE k $[*].x {"y":1}`, `+OK`, `[{"x":{"y":1}},{"x":{"w":0,"y":1}}]`},
		{``, `JSON.MSET k $.x.y 1 k $.x.z 2`, `+OK`, `{"x":{"y":1,"z":2}}`},
		{`{"x":{}}`, `JSON.MSET k $ {} k $.x.z 2`, `+OK`, `{"x":{"z":2}}`},
		{`{}`, `JSON.MSET k $.x 1`, `+OK`, `{"x":1}`},
		{`{}`, `JSON.MSET k $.x.y 1 other $[0] 2`, `-` + errJSONRoot, `{}`},
		{`{}`, `JSON.ARRAPPEND k $.x.y 1 2`, `*1|:2`, `{"x":{"y":[1,2]}}`},
		{`{}`, `JSON.ARRINSERT k $.x 0 1`, `*1|:1`, `{"x":[1]}`},
		{`{}`, `JSON.ARRINSERT k $.x 1 1`, `*0`, `{}`},
		{`{}`, `JSON.STRAPPEND k .x "ab"`, `:2`, `{"x":"ab"}`},
		{`[{},{"x":1}]`, `JSON.NUMINCRBY k $[*].x 2`, `$5|[2,3]`, `[{"x":2},{"x":3}]`},
		{`{}`, `JSON.NUMINCRBY k $.x true`, `-bad input number`, `{}`},
		{`{}`, `JSON.NUMMULTBY k $.x 2`, `$2|[]`, `{}`},
	} {
		master, replica := newRunner(t).logged(), newRunner(t)
		master.c.Cfg.JsonAutoCreateDeepPaths = config.DeepPathsYes
		replica.c.MustObey = true
		if test.before != "" {
			master.do("JSON.SET", "k", "$", test.before)
		}
		got := strings.ReplaceAll(master.do(strings.Fields(test.line)...), "\r\n", "|")
		if got != test.reply+"|" {
			t.Errorf("%s: got %s, want %s", test.line, got, test.reply)
		}
		for _, line := range master.log {
			replica.accepts(strings.Fields(line)...)
		}
		for name, r := range map[string]*runner{"master": master, "replica": replica} {
			if got := r.parsed("JSON.GET", "k").Str; got != test.after {
				t.Errorf("%s: the %s has %.200s, want %.200s", test.line, name, got, test.after)
			}
		}
		replica.want("PEXPIRETIME k", fmt.Sprintf(":%d|", master.parsed("PEXPIRETIME", "k").Int))
	}
}

func TestJSONPathThatOnlyTheMasterCreated(t *testing.T) {
	r := newRunner(t)
	r.c.MustObey = true
	r.want("JSON.SET k $ {}", "+OK|")
	for _, line := range []string{
		"JSON.SET k $.x.y 1", "JSON.SET new $.x 1", "JSON.MERGE k $.x.y 1", "JSON.MSET new $.x 1",
		"JSON.ARRAPPEND k $.x 1", "JSON.NUMINCRBY k $.x 1",
	} {
		r.want(line, "-"+ErrJSONNotCreated+"|")
	}
}

func TestJSONPathThatTheMasterMayHaveCreated(t *testing.T) {
	for line, ambiguous := range map[string]bool{
		`JSON.MSET k $.x.y 1`:          true,
		`JSON.MSET k $ {} k $.a.n 2`:   true,
		`JSON.SET k $.*.n 2`:           true,
		`JSON.MERGE k $..n 2`:          true,
		`JSON.NUMINCRBY k $.*.n 2`:     true,
		`JSON.ARRAPPEND k $.*.list 2`:  true,
		`JSON.MSET k $.x {} k $.x.y 1`: false,
		`JSON.SET k $.*.n 2 XX`:        false,
		`JSON.SET k $.b.n 2`:           false,
		`JSON.NUMINCRBY k $.*.both 2`:  false,
		`JSON.NUMMULTBY k $.*.n 2`:     false,
	} {
		apply := func(fromRedis812 bool, setting config.DeepPaths, wantError bool) (doc string) {
			r := newRunner(t)
			r.c.MustObey, r.c.FromRedis812 = true, fromRedis812
			r.c.Cfg.JsonAutoCreateDeepPaths = setting
			r.do("JSON.SET", "k", "$", `{"a":{"n":1,"list":[],"both":1},"b":{"both":1}}`)
			if got := r.do(strings.Fields(line)...); strings.Contains(got, ErrJSONAmbiguous) != wantError {
				t.Errorf("%s (from 8.12: %t, setting %d): got %q", line, fromRedis812, setting, got)
			}
			return r.parsed("JSON.GET", "k").Str
		}
		apply(false, config.DeepPathsUnset, false)
		unset := apply(true, config.DeepPathsUnset, ambiguous)
		no := apply(true, config.DeepPathsNo, false)
		yes := apply(true, config.DeepPathsYes, false)
		if unset != no || (yes != no) != ambiguous {
			t.Errorf("%s: got %s if unset, %s with no and %s with yes", line, unset, no, yes)
		}
	}
}
