package config

import (
	"errors"
	"strings"
	"testing"
)

func TestReportOfMistypedName(t *testing.T) {
	const (
		option = "Reading the command line, at the option --"
		file   = "Reading the configuration file, at line "
		bad    = "Bad directive or wrong number of arguments\n"
	)
	included := write(t, t.TempDir(), "a.conf", "\n\n\nhelq 1\n")
	for _, test := range []struct{ stdin, args, want string }{
		{"", "--prot 6380", option + "prot\n>>> 'prot \"6380\"'\n" + bad + "Did you mean '--port'?\n"},
		{"hz 5\nhz 6", "--hz 7 --localgroup -", "'localgroup'\n" + bad + "Did you mean '--local-group'?\n"},
		{"", "--Max_Memory_Policy x", bad + "Did you mean '--maxmemory-policy'?\n"},
		{"", "--port x", option + "port\n>>> 'port \"x\"'\nargument couldn't be parsed into an integer\n"},
		{"hz 5\nrequirepas x", "- --hz 7", file + "2\n>>> 'requirepas x'\n" + bad + "Did you mean 'requirepass'?\n"},
		{"", "--include " + included, file + "4\n>>> 'helq 1'\n" + bad + "That is line 4 of " + included + ".\n"},
		{"", "--include", bad},
		{"", "--xy 1", bad},
		{"", "--nothing-like-it 1", bad},
	} {
		args := append([]string{"redis-server"}, strings.Fields(test.args)...)
		_, err := Load(args, Host{Stdin: strings.NewReader(test.stdin)})
		if e, ok := errors.AsType[*FileError](err); !ok {
			t.Errorf("%s: got %v", test.args, err)
		} else if !strings.HasSuffix(e.Report(), test.want) {
			t.Errorf("%s: got %q, want it to end with %q", test.args, e.Report(), test.want)
		}
	}
}
