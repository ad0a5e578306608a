package clustermanager

import (
	"fmt"
	"strings"
)

// command is a subcommand of --cluster.
type command struct {
	name     string
	min, max int // number of arguments; max is -1 for no limit
	args     string
	options  string // comma-separated options, without the "--cluster-" prefix
	run      func(m *Manager) error
}

const (
	anyNodeArgs    = "host:port | host port" // the address of any node of the cluster
	migrateOptions = "timeout <ms>,pipeline <keys>,replace"
)

func commands() []command {
	return []command{
		{"create", 1, -1, "host:port host:port ...", "replicas <n>", (*Manager).create},
		{"check", 1, -1, anyNodeArgs, "search-multiple-owners", (*Manager).runCheck},
		{"info", 1, -1, anyNodeArgs, "", (*Manager).info},
		{"fix", 1, -1, anyNodeArgs, "search-multiple-owners,fix-with-unreachable-masters,replace", (*Manager).fix},
		{"reshard", 1, -1, anyNodeArgs, "from <IDs or all>,to <ID>,slots <n>,yes," + migrateOptions,
			(*Manager).reshard},
		{"rebalance", 1, -1, anyNodeArgs, "weight <ID=weight> ...,use-empty-masters,threshold <percent>,simulate," +
			"by <cpu|memory|network|keys>,sample-time <ms>," + migrateOptions, (*Manager).rebalance},
		{"add-node", 2, 2, "new_host:port host:port", "slave,master-id <ID>", (*Manager).addNode},
		{"del-node", 2, 2, "host:port ID", "", (*Manager).delNode},
		{"call", 2, -1, "host:port command [arg ...]", "only-masters,only-replicas", (*Manager).call},
		{"set-timeout", 2, 2, "host:port milliseconds", "", (*Manager).setTimeout},
		{"import", 1, 1, "host:port",
			"from <host:port>,from-user <name>,from-pass <password>,from-askpass,copy,replace", (*Manager).importKeys},
		{"backup", 2, 2, "host:port directory", "", (*Manager).backup},
		{"help", 0, -1, "", "", (*Manager).help},
	}
}

// help implements the help subcommand. As in Redis, it exits with status 1.
func (m *Manager) help() error {
	const column = "                 "
	m.Out.WriteString("Cluster Manager Commands:\n")
	for _, c := range commands() {
		fmt.Fprintln(m.Out, strings.TrimRight(fmt.Sprintf("  %-15s%s", c.name, c.args), " "))
		if c.options == "" {
			continue
		}
		for option := range strings.SplitSeq(c.options, ",") {
			fmt.Fprintf(m.Out, "%s--cluster-%s\n", column, option)
		}
	}
	m.Out.WriteString(`
Where a command takes a node of the cluster, any reachable node can be used.
--cluster-yes confirms the prompts of create and reshard; fix always prompts.
rebalance evens out the number of slots, or with --cluster-by (also --by) the load that
CLUSTER SLOT-STATS reports. cpu and network are measured for --cluster-sample-time (6000).
`)
	return errReported
}
