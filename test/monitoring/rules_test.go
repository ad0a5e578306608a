package monitoring

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

const (
	root          = "../../"
	rulesFile     = root + "dist/helm/vermilion/files/alerts.yaml"
	dashboardFile = root + "dist/helm/vermilion/files/dashboard.json"
	runbooks      = "docs/operations/alerts.md"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

type rule struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func readRules(t *testing.T) (rules []rule) {
	var file struct{ Groups []struct{ Rules []rule } }
	check(t, yaml.Unmarshal([]byte(read(t, rulesFile)), &file))
	for _, group := range file.Groups {
		rules = append(rules, group.Rules...)
	}
	if len(rules) == 0 {
		t.Fatal("there are no rules")
	}
	return rules
}

func unitTests(t *testing.T) []string {
	files, err := filepath.Glob("testdata/*.yaml")
	check(t, err)
	return files
}

func TestPromtool(t *testing.T) {
	t.Parallel()
	promtool := oracletest.Program(t, "promtool")
	for _, args := range [][]string{{"check", "rules", rulesFile}, append([]string{"test", "rules"}, unitTests(t)...)} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args[0], err, out)
		}
	}
}

func TestEveryAlertIsTested(t *testing.T) {
	fires, isSilent := map[string]bool{}, map[string]bool{}
	for _, path := range unitTests(t) {
		var file struct {
			Tests []struct {
				Cases []struct {
					Alertname string
					Expected  []any `yaml:"exp_alerts"`
				} `yaml:"alert_rule_test"`
			}
		}
		check(t, yaml.Unmarshal([]byte(read(t, path)), &file))
		for _, test := range file.Tests {
			for _, c := range test.Cases {
				if len(c.Expected) > 0 {
					fires[c.Alertname] = true
				} else {
					isSilent[c.Alertname] = true
				}
			}
		}
	}
	for _, r := range readRules(t) {
		if !fires[r.Alert] || !isSilent[r.Alert] {
			t.Errorf("%s needs a test in testdata in which it fires, and one in which it does not", r.Alert)
		}
	}
}

// anchors returns the anchors of the headings of a Markdown file.
func anchors(t *testing.T, path string) (all []string) {
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(read(t, path), -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

func TestRunbooks(t *testing.T) {
	page, rules := read(t, root+runbooks), readRules(t)
	for _, r := range rules {
		if got, want := r.Annotations["runbook_url"], runbooks+"#"+strings.ToLower(r.Alert); got != want {
			t.Errorf("%s links to %q, want %q", r.Alert, got, want)
		}
		start := "\n### " + r.Alert + "\n\n*" + r.Labels["severity"]
		if r.For != "" {
			start += ", after " + r.For
		}
		if !strings.Contains(page, start+".*") {
			t.Errorf("%s has no section that starts with %q", runbooks, start+".*")
		}
	}
	if n := strings.Count(page, "\n### Vermilion"); n != len(rules) {
		t.Errorf("there are %d runbooks for %d alerts", n, len(rules))
	}
	for _, link := range regexp.MustCompile(`\]\(([\w./-]+\.md)?#([^)]+)\)`).FindAllStringSubmatch(page, -1) {
		path := root + runbooks
		if link[1] != "" {
			path = root + "docs/operations/" + link[1]
		}
		if !slices.Contains(anchors(t, path), link[2]) {
			t.Errorf("%s links to %s#%s, which does not exist", runbooks, link[1], link[2])
		}
	}
}

// selector matches the name of a metric, and the label matchers that follow it.
var selector = regexp.MustCompile(`\b(up|ALERTS|redis_\w+|vermilion_\w+)\b(\{[^}]*\})?`)

// A selector that the chart cannot limit to its release would make each release alert on all others.
func TestRulesCanBeLimitedToOneJob(t *testing.T) {
	for _, r := range readRules(t) {
		for _, m := range selector.FindAllStringSubmatch(r.Expr, -1) {
			if !strings.HasPrefix(m[2], `{job!=""`) {
				t.Errorf(`%s: the matchers of %s must begin with job!=""`, r.Alert, m[0])
			}
		}
	}
}
