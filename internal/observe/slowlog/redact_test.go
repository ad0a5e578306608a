package slowlog

import (
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

func TestRedacted(t *testing.T) {
	for line, want := range map[string]string{
		"auth p":                            "auth #",
		"auth u p":                          "auth # #",
		"HELLO 3 AUTH u p SETNAME n":        "HELLO 3 AUTH # # SETNAME n",
		"hello 3 auth u":                    "hello 3 auth #",
		"hello 3 setname auth":              "hello 3 setname auth",
		"acl setuser u on >p":               "acl setuser # # #",
		"acl getuser u":                     "acl getuser #",
		"acl dryrun u get k":                "acl dryrun u get k",
		"config set requirepass p dir /x":   "config set requirepass # dir /x",
		"config set dir x MasterUser u":     "config set dir x MasterUser #",
		"config get requirepass":            "config get requirepass",
		"migrate h 1 k 0 9 auth p":          "migrate h 1 k 0 9 auth #",
		"migrate h 1 k 0 9 copy auth2 u p":  "migrate h 1 k 0 9 copy auth2 # #",
		"migrate h 1 k 0 9 keys auth p":     "migrate h 1 k 0 9 keys auth p",
		"migrate h 1 auth 0 9 replace auth": "migrate h 1 auth 0 9 replace auth",
		"set auth p":                        "set auth p",
	} {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		row := cmdtable.Lookup(args[0])
		if row.Sub != nil {
			row = row.LookupSub(args[1])
		}
		var got []string
		for _, a := range Redacted(row, args) {
			got = append(got, strings.ReplaceAll(string(a), "(redacted)", "#"))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}
