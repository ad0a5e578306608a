package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// A prometheus is a running Prometheus that evaluates the alert rules.
type prometheus struct {
	t            *testing.T
	dir, address string
}

const prometheusConfig = `
global: {scrape_interval: 4s, scrape_timeout: 4s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: files
    file_sd_configs: [{files: [targets.json]}]
`

// impatientRules returns the rules without their waiting times. The tests for promtool cover the real ones.
func impatientRules(t *testing.T) string {
	const age = `redis_backup_restorable_age_seconds{job!=""} > `
	rules := regexp.MustCompile(`(?m)^ +for: .*\n`).ReplaceAllString(read(t, rulesFile), "")
	return strings.Replace(rules, age+"60", age+"5", 1)
}

func startPrometheus(t *testing.T) *prometheus {
	p := &prometheus{t: t, dir: t.TempDir(), address: freeAddress(t)}
	p.write("prometheus.yml", prometheusConfig)
	p.write("alerts.yaml", impatientRules(t))
	cmd := exec.Command(oracletest.Program(t, "prometheus"), "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+p.address, "--scrape.discovery-reload-interval=100ms")
	cmd.Dir = p.dir
	oracle.Background(t, cmd)
	return p
}

// write replaces a file atomically.
func (p *prometheus) write(name, text string) {
	path := filepath.Join(p.dir, name)
	check(p.t, os.WriteFile(path+".new", []byte(text), 0o600))
	check(p.t, os.Rename(path+".new", path))
}

// discover sets the targets of service discovery.
func (p *prometheus) discover(targets []*target) {
	var groups []string
	for _, t := range targets {
		const format = `{"targets": [%q], "labels": {"job": %q, "instance": %q}}`
		groups = append(groups, fmt.Sprintf(format, t.metrics, t.job, t.name))
	}
	p.write("targets.json", "["+strings.Join(groups, ",")+"]")
}

// get calls the HTTP API, and decodes the field "data" of the response.
func (p *prometheus) get(path string, parameters url.Values, data any) error {
	response, err := http.Get("http://" + p.address + "/api/v1/" + path + "?" + parameters.Encode())
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return err
	}
	if body.Error != "" {
		return errors.New(body.Error)
	}
	return nil
}

type sample struct {
	Metric map[string]string
	Value  [2]any // the time, and the value as a string
}

func (p *prometheus) query(expr string) []sample {
	var data struct{ Result []sample }
	if err := p.get("query", url.Values{"query": {expr}}, &data); err != nil {
		p.t.Fatalf("%s: %v", expr, err)
	}
	return data.Result
}

// await waits until problems returns nothing.
func (p *prometheus) await(description string, problems func() []string) {
	p.t.Helper()
	var last []string
	defer func() {
		if len(last) > 0 {
			p.t.Log("the remaining problems:\n" + strings.Join(last, "\n"))
		}
	}()
	oracle.Eventually(p.t, description, func() bool {
		last = problems()
		if len(last) > 0 {
			time.Sleep(500 * time.Millisecond)
		}
		return len(last) == 0
	})
}

// awaitTargets waits until n targets are up, and there are no others.
func (p *prometheus) awaitTargets(n int) {
	p.t.Helper()
	p.await(strconv.Itoa(n)+" targets", func() []string {
		if err := p.get("query", url.Values{"query": {"up"}}, nil); err != nil {
			return []string{err.Error()} // Prometheus is starting
		}
		if all := p.query("up"); len(all) != n || len(p.query("up == 0")) > 0 {
			return []string{fmt.Sprint(all)}
		}
		return nil
	})
}

// awaitAlerts waits until all rules have been evaluated again, and exactly the given alerts fire. Each is written as
// its name without "Vermilion", its job, and its instance if it has one.
func (p *prometheus) awaitAlerts(description string, want ...string) {
	p.t.Helper()
	began := time.Now()
	p.await(description, func() (problems []string) {
		var data struct {
			Groups []struct {
				Rules []struct {
					Name, LastError string
					LastEvaluation  time.Time
					Alerts          []struct{ Labels map[string]string }
				}
			}
		}
		check(p.t, p.get("rules", nil, &data))
		var got []string
		for _, group := range data.Groups {
			for _, r := range group.Rules {
				if r.LastError != "" {
					p.t.Fatalf("%s: %s", r.Name, r.LastError)
				}
				if r.LastEvaluation.Before(began) {
					problems = append(problems, r.Name+" has not been evaluated")
				}
				for _, a := range r.Alerts {
					name := strings.TrimPrefix(r.Name, "Vermilion")
					got = append(got, strings.TrimSpace(name+" "+a.Labels["job"]+" "+a.Labels["instance"]))
				}
			}
		}
		slices.Sort(got)
		if want := slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
			problems = append(problems, fmt.Sprintf("got  %q\nwant %q", got, want))
		}
		return problems
	})
}

func freeAddress(t *testing.T) string { return "127.0.0.1:" + freePort(t) }

func freePort(t *testing.T) string {
	port, err := oracletest.FreePort()
	check(t, err)
	return strconv.Itoa(port)
}
