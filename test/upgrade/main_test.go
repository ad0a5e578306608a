package upgrade

import (
	"os"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }
