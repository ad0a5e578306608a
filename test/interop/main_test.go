package interop

import (
	"os"
	"os/exec"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth runs a test against Vermilion and against Redis, over TCP.
func onBoth(t *testing.T, test func(t *testing.T, s *oracle.Server)) {
	for _, which := range []struct {
		name string
		bin  func(testing.TB) oracle.Binary
	}{{"ours", oracle.Ours}, {"real", oracle.Real}} {
		t.Run(which.name, func(t *testing.T) {
			test(t, oracle.Start(t, which.bin(t), oracle.Options{TCP: true}))
		})
	}
}

// run runs a client program and returns its output. If the program fails, the output explains why.
func run(t testing.TB, cmd *exec.Cmd) (output string) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
