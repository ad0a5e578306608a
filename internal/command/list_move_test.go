package command

import (
	"fmt"
	"strings"
	"testing"
)

// Each case moves elements from [1 2 3 4] to [a b], or within [1 2 3 4] if there is no destination.
func TestLmovem(t *testing.T) {
	for _, c := range []struct{ options, reply, source, destination string }{
		{"LEFT LEFT", "1", "2 3 4", "1 a b"},
		{"RIGHT LEFT", "4", "1 2 3", "4 a b"},
		{"LEFT LEFT COUNT 2 OBO", "2 1", "3 4", "2 1 a b"},
		{"LEFT LEFT COUNT 2 BULK", "1 2", "3 4", "1 2 a b"},
		{"LEFT RIGHT COUNT 2 OBO", "1 2", "3 4", "a b 1 2"},
		{"LEFT RIGHT COUNT 2 BULK", "1 2", "3 4", "a b 1 2"},
		{"RIGHT LEFT COUNT 3 OBO", "2 3 4", "1", "2 3 4 a b"},
		{"RIGHT RIGHT EXACTLY 3 OBO", "4 3 2", "1", "a b 4 3 2"},
		{"right right exactly 4 bulk", "1 2 3 4", "", "a b 1 2 3 4"},
		{"LEFT LEFT COUNT 9 BULK", "1 2 3 4", "", "1 2 3 4 a b"},
		{"LEFT LEFT COUNT 2 OBO", "2 1", "2 1 3 4", ""},
		{"LEFT LEFT COUNT 2 BULK", "1 2", "1 2 3 4", ""},
		{"LEFT RIGHT COUNT 3 BULK", "1 2 3", "4 1 2 3", ""},
		{"RIGHT LEFT EXACTLY 4 OBO", "1 2 3 4", "1 2 3 4", ""},
		{"RIGHT RIGHT EXACTLY 4 OBO", "4 3 2 1", "4 3 2 1", ""},
	} {
		r := newRunner(t)
		r.do("RPUSH", "s", "1", "2", "3", "4")
		r.do("RPUSH", "d", "a", "b")
		to := "d"
		if c.destination == "" {
			to = "s"
		}
		command := strings.Fields("LMOVEM s " + to + " " + c.options)
		if got := strings.Join(words(r.do(command...)), " "); got != c.reply {
			t.Errorf("%s: reply %q, want %q", command, got, c.reply)
		}
		if got := strings.Join(words(r.do("LRANGE", "s", "0", "-1")), " "); got != c.source {
			t.Errorf("%s: the source is %q, want %q", command, got, c.source)
		}
		if got := strings.Join(words(r.do("LRANGE", "d", "0", "-1")), " "); to == "d" && got != c.destination {
			t.Errorf("%s: the destination is %q, want %q", command, got, c.destination)
		}
	}
}

func TestLmovemRefused(t *testing.T) {
	r := newRunner(t)
	r.do("RPUSH", "s", "1", "2")
	r.do("SET", "str", "v")
	for command, want := range map[string]string{
		"LMOVEM s d LEFT LEFT EXACTLY 3 OBO":    "*-1|",
		"LMOVEM no str LEFT LEFT":               "*-1|",
		"LMOVEM s str LEFT LEFT":                "-" + ErrWrongType + "|",
		"LMOVEM str s LEFT LEFT":                "-" + ErrWrongType + "|",
		"LMOVEM s d LEFT UP":                    "-" + ErrSyntax + "|",
		"LMOVEM s d LEFT LEFT COUNT 1":          "-" + ErrSyntax + "|",
		"LMOVEM s d LEFT LEFT COUNT 1 ALL":      "-" + ErrSyntax + "|",
		"LMOVEM s d LEFT LEFT LIMIT 1 OBO":      "-" + ErrSyntax + "|",
		"LMOVEM s d LEFT LEFT COUNT 1 OBO OBO":  "-" + ErrSyntax + "|",
		"LMOVEM s d LEFT LEFT COUNT 0 OBO":      "-" + errPopCounts + "|",
		"LMOVEM s d LEFT LEFT EXACTLY x BULK":   "-" + errPopCounts + "|",
		"BLMOVEM s d LEFT LEFT -1":              "-ERR timeout is negative|",
		"BLMOVEM s d LEFT LEFT 0 EXACTLY 3 OBO": "*-1|", // the client cannot block
	} {
		r.want(command, want)
	}
	r.want("LLEN s", ":2|")
	r.want("EXISTS d", ":0|")
}

// Any number of elements can be moved between lists of many listpacks.
func TestLmovemMany(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.ListMaxListpackSize = 4
	for i := range 100 {
		r.do("RPUSH", "s", fmt.Sprint(i))
	}
	all := strings.Join(words(r.do("LRANGE", "s", "0", "-1")), " ")
	for _, count := range []string{"7", "50", "43"} {
		r.do("LMOVEM", "s", "d", "LEFT", "RIGHT", "EXACTLY", count, "BULK")
	}
	r.want("EXISTS s", ":0|")
	if got := strings.Join(words(r.do("LRANGE", "d", "0", "-1")), " "); got != all {
		t.Errorf("%s, want %s", got, all)
	}
}
