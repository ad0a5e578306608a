package helm

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// manifest returns the text of one template.
func manifest(t *testing.T, release, values, name string) []byte {
	t.Helper()
	out, err := template(t, release, values, "--show-only=templates/"+name+".yaml")
	if err != nil {
		t.Fatal(err)
	}
	return out
}

type ruleFile struct {
	Groups []struct{ Rules []rule }
}

type rule struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func (f ruleFile) byName() map[string]rule {
	rules := map[string]rule{}
	for _, group := range f.Groups {
		for _, r := range group.Rules {
			rules[r.Alert] = r
		}
	}
	return rules
}

func TestAlertsSelectOnlyTheirRelease(t *testing.T) {
	const values = `metrics: {podMonitor: {enabled: true, labels: {release: stack}}, prometheusRule: {enabled: true,
		alertLabels: {team: shop}, disabledAlerts: [VermilionRestarted], runbookUrl: "https://example.com/a"}}`
	monitor := string(manifest(t, "a", values, "podmonitor"))
	for _, want := range []string{`replacement: "shop/a-vermilion"`, `instance: "a"`, "release: stack"} {
		if !strings.Contains(monitor, want) {
			t.Errorf("the PodMonitor lacks %s:\n%s", want, monitor)
		}
	}
	var object struct{ Spec ruleFile }
	if err := yaml.Unmarshal(manifest(t, "a", values, "prometheusrule"), &object); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("vermilion/files/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file ruleFile
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	got, want := object.Spec.byName(), file.byName()
	delete(want, "VermilionRestarted")
	for name, r := range want {
		r.Expr = strings.ReplaceAll(r.Expr, `job!=""`, `job="shop/a-vermilion",namespace="shop"`)
		r.Labels["team"] = "shop"
		r.Annotations["runbook_url"] = "https://example.com/a#" + strings.ToLower(name)
		if !reflect.DeepEqual(got[name], r) {
			t.Errorf("got  %+v\nwant %+v", got[name], r)
		}
	}
	if len(got) != len(want) {
		t.Errorf("there are %d alerts, want %d", len(got), len(want))
	}
}

// The PodMonitor finds a container by the name of its port.
func TestEveryWorkloadHasAMetricsPort(t *testing.T) {
	out, err := template(t, "a", "{mode: sentinel, backup: {enabled: true}}")
	if err != nil {
		t.Fatal(err)
	}
	workloads := regexp.MustCompile(`(?m)^kind: (StatefulSet|Deployment)$`).FindAll(out, -1)
	if n := strings.Count(string(out), "{name: metrics, containerPort:"); n != len(workloads) {
		t.Errorf("there are %d ports named metrics in %d workloads", n, len(workloads))
	}
}

func TestEachReleaseHasItsOwnDashboard(t *testing.T) {
	seen := map[string]bool{}
	for _, release := range []string{"a", "b"} {
		files := render(t, release, "metrics: {dashboard: {enabled: true}}")["ConfigMap/"+release+"-vermilion-dashboard"]
		for name, text := range files.Data {
			var dashboard struct{ UID, Title string }
			if err := json.Unmarshal([]byte(text), &dashboard); err != nil {
				t.Fatal(err)
			}
			for _, id := range []string{name, dashboard.UID, dashboard.Title} {
				seen[id] = true
			}
			if !strings.Contains(text, `"value":"shop/`+release+`-vermilion"`) {
				t.Errorf("the dashboard of the release %s does not open with its job", release)
			}
		}
	}
	if len(seen) != 6 {
		t.Errorf("two releases do not have different file names, IDs and titles: %v", seen)
	}
}
