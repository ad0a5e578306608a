package console

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// dataServer is what a test of a data view runs against.
type dataServer struct {
	addr   string                          // for the console
	Client func(testing.TB) *oracle.Client // connects to the node that has the keys
	Own    func(testing.TB) *oracle.Client // connects to the node whose users and settings the console uses
}

func (s dataServer) open(t *testing.T, view string) *page {
	t.Helper()
	return visit(t, start(t, s.addr)+view)
}

// deploymentOf returns the deployment for which TestDeployments runs a test, or "" if the test runs on its own.
func deploymentOf(t *testing.T) string {
	if parts := strings.Split(t.Name(), "/"); parts[0] == "TestDeployments" {
		return parts[1]
	}
	return ""
}

// serveData starts the deployment of a test, which by default is one server of bin. In a group or a cluster, the
// console gets the address of a node that does not serve the keys.
func serveData(t *testing.T, bin oracle.Binary) dataServer {
	t.Helper()
	switch name := deploymentOf(t); name {
	case "group":
		g, leader := startGroup(t)
		g.Must(t, "FLUSHALL")
		return dataServer{g.Others(leader)[0].Addr, leader.Client, leader.Client}
	case "cluster":
		owner, other := clusterNode(t), clusterNode(t)
		owner.Client(t).Must(t, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		addToCluster(t, owner, other)
		c := owner.Client(t)
		oracle.Eventually(t, "a cluster that is up", func() bool {
			return strings.Contains(string(c.Must(t, "CLUSTER", "INFO").Text), "cluster_state:ok")
		})
		return dataServer{other.Addr, owner.Client, other.Client}
	case oracletest.Redis88, oracletest.Valkey9:
		bin = oracle.Newer(t, name)
	}
	s := oracle.Start(t, bin, oracle.Options{TCP: true})
	return dataServer{s.Addr, s.Client, s.Client}
}

// The tests of the data views also pass on the other deployments. VERMILION_SCALE=1 runs all of them.
func TestDeployments(t *testing.T) {
	t.Parallel()
	type tests = []func(*testing.T)
	basic := tests{
		TestValues, TestKeys, TestFormatJSON, TestBulkDelete, TestConcurrentChange, TestEscapes, TestGroupsRefresh,
		TestChangeBehindDialog,
		TestStreamEntryAsEntered, TestValuesRefresh, TestMessages, TestLargestTenant, TestSelectionFollowsUser,
		TestLiteralSearch, TestTextInFull, TestPendingContent,
	}
	newTypes := tests{TestArrays, TestLongElements, TestVectorSets}
	modules := tests{ // the reference servers run without modules
		TestJSONEditChangesOneValue, TestJSONEditKeepsOtherChanges, TestFilters, TestSketches, TestTimeSeries,
		TestSearch, TestProposedIndex, TestNothingIsRecreated,
	}
	all := slices.Concat(basic, newTypes, modules)
	for name, list := range map[string]tests{
		"group": all, "cluster": all, oracletest.Redis88: slices.Concat(basic, newTypes), oracletest.Valkey9: basic,
	} {
		for _, test := range list[:min(campaign.Size(t, len(list)), len(list))] {
			function := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
			t.Run(fmt.Sprint(name, "/", path.Ext(function)[1:]), test)
		}
	}
}
