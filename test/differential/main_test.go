package differential

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

var (
	realFlag   = flag.String("real", oracletest.Redis8, "compare generated ones with redis8, redis88, valkey9 or a `server`")
	onlyFlag   = flag.String("only", "", "generate only commands whose names match this `regexp`, such as ^h|expire")
	recordFlag = flag.String("record", "", "in TestRecorded, record the replies of this redis-server `program`")
	reportFlag = flag.String("report", "", "append all differences found to this `file`, the shortest first")
)

func TestMain(m *testing.M) {
	flag.Parse()
	code := oracle.Main(m)
	if *reportFlag != "" {
		if err := writeReport(*reportFlag); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}
