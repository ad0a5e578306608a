package crossfeature

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/commandgen"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// foreign is in the name of every key that the user "limited" may not access, and in none of its commands.
const foreign = "not-yours"

// The user "limited" has every command except the administrative ones, which are for trusted users.
var nameUsers = []string{
	"ACL SETUSER limited on nopass ~k:* &* +@all -@admin",
	"ACL SETUSER full on nopass ~* &* +@all -@admin",
}

// nameFixtures leave the name of a foreign key, and of the own key k:{t}own, wherever the server keeps names.
var nameFixtures = strings.Split(strings.ReplaceAll(`SET k:{t}own 1
SET FOREIGN 1
BLESS SET k:{t}own NO-EVICT
BLESS SET FOREIGN NO-EVICT
HSET FOREIGN:hash t fox g a n not-a-number
HSET FOREIGN:document t fox g a n 1
JSON.SET FOREIGN:json $ {"t":"fox"}
FT.CREATE everything SCHEMA t TEXT g TAG n NUMERIC
TS.CREATE FOREIGN:source LABELS a b
TS.CREATE FOREIGN:destination LABELS a b
TS.CREATE k:{t}own:source LABELS a b
TS.CREATE k:{t}own:destination LABELS a b
TS.CREATERULE FOREIGN:source k:{t}own:destination AGGREGATION avg 2
TS.CREATERULE k:{t}own:source FOREIGN:destination AGGREGATION avg 2
TS.ADD FOREIGN:source * 1`, "FOREIGN", "{t}"+foreign), "\n")

// nameProbes are commands whose arguments matter too much to be left to chance. Each gives the user "full" a foreign
// name. If own is set, it must still give the user "limited" a name of its own.
var nameProbes = []struct {
	command      string
	own, cluster bool
}{
	{command: "KEYS *", own: true},
	{command: "SCAN 0 COUNT 10000", own: true},
	{command: "SCAN 0 COUNT 10000 TYPE string MATCH *{t}*", own: true},
	{command: "SCAN 0 COUNT 10000 MATCH {t}*"},
	{command: "BLESS SCAN 0 NO-EVICT", own: true},
	{command: "CLIENT TRACKING ON BCAST", own: true},
	{command: "CLIENT TRACKING ON BCAST NOLOOP PREFIX {t} PREFIX k:"},
	{command: "PSUBSCRIBE __keyspace@*", own: true},
	{command: "SUBSCRIBE __keyevent@0__:hset", own: true},
	{command: "PSUBSCRIBE __subkeyspace@*", own: true},
	{command: "PSUBSCRIBE __subkeyevent@*", own: true},
	{command: "PSUBSCRIBE __subkeyspaceitem@*", own: true},
	{command: "PSUBSCRIBE __subkeyspaceevent@*", own: true},
	{command: "PUBSUB CHANNELS", own: true},
	{command: "TS.INFO k:{t}own:source"},
	{command: "TS.INFO k:{t}own:destination"},
	{command: "TS.QUERYINDEX a=b", own: true},
	{command: "TS.MRANGE - + FILTER a=b GROUPBY a REDUCE sum", own: true},
	{command: "FT.SEARCH everything *"},
	{command: "FT.INFO everything"},
	{command: "CLUSTER GETKEYSINSLOT " + strconv.Itoa(crc.Slot([]byte("t"))) + " 100", cluster: true},
	{command: "CLUSTERSCAN 0-{t}-0 COUNT 10000", own: true, cluster: true},
}

// TestNoCommandNamesForeignKey sends every command of the command table as a user that is limited to a prefix, directly
// and from a script.
func TestNoCommandNamesForeignKey(t *testing.T) {
	for _, cluster := range []bool{false, true} {
		t.Run("cluster="+strconv.FormatBool(cluster), func(t *testing.T) {
			server, admin := startWithNames(t, cluster)
			for _, p := range nameProbes {
				if p.cluster && !cluster {
					continue
				}
				argv := strings.Fields(p.command)
				if got := observe(t, server, admin, "full", argv); !strings.Contains(got, foreign) {
					t.Errorf("%s shows no foreign name even to a user with all keys: %q", p.command, got)
				}
				got := observe(t, server, admin, "limited", argv)
				if strings.Contains(got, foreign) || (p.own && !strings.Contains(got, "k:{t}own")) {
					t.Errorf("%s: %q", p.command, got)
				}
			}

			specs, err := differential.ReadAllSpecs(server)
			if err != nil {
				t.Fatal(err)
			}
			g := commandgen.New(specs, campaign.Seed(t))
			for _, spec := range specs {
				if spec.Flags["admin"] || spec.Name == "migrate" { // MIGRATE would connect to a random address
					continue
				}
				fill(t, admin, g.Fixtures(spec))
				for range 4 {
					step := commandgen.Step{Mode: commandgen.Script, Argv: g.Command(spec)}
					commands := append(step.InMode(), step.Argv)
					if spec.Flags["blocking"] || strings.HasPrefix(spec.Name, "wait") {
						step.Mode = commandgen.Transaction
						commands = step.InMode()
					}
					if got := observe(t, server, admin, "limited", commands...); strings.Contains(got, foreign) {
						t.Errorf("%.200q: %.300q", step.Argv, got)
						break
					}
				}
			}
		})
	}
}

func startWithNames(t *testing.T, cluster bool) (*oracle.Server, *oracle.Client) {
	o := oracle.Options{TCP: cluster, Args: []string{
		"--notify-keyspace-events", "KEASTIV", "--io-threads", "1", "--proto-max-bulk-len", "1mb",
	}}
	if cluster {
		o.Args = append(o.Args, "--cluster-enabled", "yes")
	}
	server := oracle.Start(t, oracle.Ours(t), o)
	admin := server.Client(t)
	if cluster {
		admin.Must(t, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		admin.AwaitAccepted(t, "CLUSTERDOWN", "GET", "k")
	}
	for _, line := range slices.Concat(nameUsers, nameFixtures) {
		admin.Must(t, strings.Fields(line)...)
	}
	server.Client(t).Must(t, "SUBSCRIBE", "__keyspace@0__:{t}"+foreign)
	server.Client(t).Must(t, "SUBSCRIBE", "__keyspace@0__:k:{t}own")
	return server, admin
}

// fill replaces the data with nameFixtures and more. In a cluster, some of the latter fail.
func fill(t *testing.T, admin *oracle.Client, more []commandgen.Step) {
	admin.Must(t, "FLUSHALL")
	for _, line := range nameFixtures {
		admin.Must(t, strings.Fields(line)...)
	}
	for _, s := range more {
		if _, err := admin.Do(s.Argv...); err != nil {
			t.Fatal(err)
		}
	}
}

// observe returns all that a new connection receives if it sends commands, and an own and a foreign key then change.
func observe(t *testing.T, server *oracle.Server, admin *oracle.Client, user string, commands ...[]string) string {
	t.Helper()
	c, err := server.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Must(t, "HELLO", "3", "AUTH", user, "any")
	var got strings.Builder
	for _, argv := range commands {
		if len(argv) > 1 && argv[0] == "CLIENT" && argv[1] == "REPLY" { // it may get no reply
			err = c.Send(argv...)
		} else {
			var reply oracle.Reply
			reply, err = c.Do(argv...)
			got.Write(reply.Raw)
		}
		if err != nil {
			t.Fatalf("%.200q: %v", argv, err)
		}
	}
	admin.Must(t, "HSET", "k:{t}own:changes", "f", "v")
	admin.Must(t, "HSET", "{t}"+foreign+":changes", "f", "v")
	admin.Must(t, "PING") // broadcasts are sent before the event loop reads again
	_ = c.Send("QUIT")    // fails if the command was QUIT
	for {
		reply, err := c.Read()
		got.Write(reply.Raw)
		if err != nil {
			return got.String()
		}
	}
}
