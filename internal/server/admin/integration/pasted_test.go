package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func TestErrorsNamePastedCharacters(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, command := range []string{
			"FUNCTION|LOAD|#!lua name=a\nlocal x=“a”",
			"FUNCTION|LOAD|#!lua\u00a0name=a\nlocal x=1",
			"FUNCTION|LOAD|#!lua name=a\u00a0\nlocal x=1",
			"FUNCTION|LOAD|#!lua\u00a0 name=a\nlocal x=1",
			"FUNCTION|LOAD|\u200b#!lua name=a\nlocal x=1",
			"EVAL|#!lua flags=no-writes\u00a0\nreturn 1|0",
			"EVAL|#!lua \u00a0flags=no-writes\nreturn 1|0",
			"EVAL|#!lua\u00a0\nreturn 1|0",
			"EVAL|return cjson.decode(ARGV[1])|0|{“a”:1}",
			"ACL|SETUSER|u|on\u00a0>p",
			"ACL|SETUSER|u|(~a\u00a0+get",
			"CONFIG|SET|maxmemory|1\u00a0gb",
			"CONFIG|SET|requirepass\u00a0|x",
			"TS.QUERYINDEX|a\u00a0b",
		} {
			reply := c.Do(strings.Split(command, "|")...)
			if !reply.IsError() || strings.Count(reply.Str, " (the text has ") != 1 {
				t.Errorf("%q: got %q", command, reply.Str)
			}
		}
	})
}
