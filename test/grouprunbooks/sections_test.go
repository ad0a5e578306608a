package grouprunbooks

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A section is named by one of these prefixes and its heading.
const (
	operations      = "operations/durability-operations.md: "
	cluster         = "operations/durable-cluster.md: "
	troubleshooting = "operations/troubleshooting.md: "
	recovery        = "operations/disaster-recovery.md: "
	clients         = "guides/durability-clients.md: "
)

// withoutRunbook has the sections that are not played here.
var withoutRunbook = []string{
	// These only introduce their subsections.
	operations + "Move data into a group", operations + "Start a copy", cluster + "Runbooks",
	troubleshooting + "Raft groups",

	// These describe behavior or the options of clients, and have no steps.
	cluster + "Guarantees and limits", troubleshooting + "RAFT STATUS reports a problem",
	clients + "What a connection survives", clients + "When a relay stops",
	clients + "The proxy port", clients + "Sentinel mode", clients + "The Sentinel port", clients + "Cluster mode",
	clients + "Load balancers and readiness", clients + "Reading from followers",
	recovery + "Prepare the clients", recovery + "Wait for the standby site", recovery + "Limits",

	// These only combine other runbooks. See also test/durable.
	recovery + "Five voters over three sites", recovery + "A backup in another region",

	// It needs the files of earlier programs. See test/compatibility.
	operations + "Convert a group from log format 1, 2 or 3",
}

// readSections returns the text of each section about groups and shards, with single spaces between its words.
func readSections(t *testing.T) map[string]string {
	sections := map[string]string{}
	for _, prefix := range []string{operations, cluster, troubleshooting, recovery, clients} {
		data, err := os.ReadFile(filepath.Join("../../docs", strings.TrimSuffix(prefix, ": ")))
		if err != nil {
			t.Fatal(err)
		}
		chapter := ""
		for _, part := range strings.Split(string(data), "\n##")[1:] {
			line, text, _ := strings.Cut(part, "\n")
			heading := strings.TrimLeft(line, "# ")
			if !strings.HasPrefix(line, "#") {
				chapter = heading
			}
			if prefix != troubleshooting || chapter == "Raft groups" {
				sections[prefix+heading] = strings.Join(strings.Fields(text), " ")
			}
		}
	}
	return sections
}

func TestEverySectionHasARunbook(t *testing.T) {
	sections, known := readSections(t), slices.Clone(withoutRunbook)
	for _, r := range runbooks {
		known = append(known, r.sections...)
	}
	for name := range sections {
		if !slices.Contains(known, name) {
			t.Errorf("%q has no runbook; write one, or add the section to withoutRunbook", name)
		}
	}
	for _, name := range known {
		if _, exists := sections[name]; !exists {
			t.Errorf("there is no section %q", name)
		}
	}
}

func TestWarningsAreDocumented(t *testing.T) {
	sections := readSections(t)
	for _, r := range runbooks {
		for _, st := range r.steps {
			warns := func(section string) bool { return strings.Contains(sections[section], st.warning) }
			if st.warning != "" && !slices.ContainsFunc(r.sections, warns) {
				t.Errorf("none of %q says %q", r.sections, st.warning)
			}
		}
	}
}
