package helm

import (
	"bytes"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"vermilion/internal/base/version"
	"vermilion/internal/config"
	"vermilion/internal/testutil/oracletest"
)

var update = flag.Bool("update", false, "rewrite files/parameters.txt")

// object has the fields of a Kubernetes object that the tests use.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Replicas int
		Template struct {
			Metadata struct{ Annotations map[string]string }
			Spec     struct {
				Replicas       int
				Containers     []container
				InitContainers []container `yaml:"initContainers"`
			}
		}
	}
}

type container struct {
	Command []string
	Env     []struct {
		Name, Value string
		ValueFrom   struct {
			SecretKeyRef struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
}

// helm returns the path of the Helm that test/install-helm has installed.
func helm(t *testing.T) string {
	t.Helper()
	path, err := oracletest.Find("helm/bin", "helm")
	if err != nil {
		oracletest.Missing(t, "Helm, which test/install-helm installs")
	}
	return path
}

// template returns the output of "helm template" with the given values, which are in YAML. Unless they have the key
// auth, they name Secrets.
func template(t *testing.T, release, values string, options ...string) ([]byte, error) {
	t.Helper()
	args := append([]string{"template", release, "vermilion", "--namespace=shop", "--values=-"}, options...)
	if !strings.Contains(values, "auth:") {
		args = append(args, "--set=auth.existingSecret=passwords,auth.existingNodeSecret=node")
	}
	cmd := exec.Command(helm(t), args...)
	cmd.Stdin = strings.NewReader(values)
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &problems)
	}
	return out, nil
}

// render returns the objects of a release by KIND/NAME, without the checksum in the name of a job.
func render(t *testing.T, release, values string, options ...string) map[string]object {
	t.Helper()
	out, err := template(t, release, values, options...)
	if err != nil {
		t.Fatal(err)
	}
	objects := map[string]object{}
	checksum := regexp.MustCompile(`-(apply|shrink)-[0-9a-f]{8}$`)
	for d := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var o object
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return objects
		} else if err != nil {
			t.Fatal(err)
		}
		objects[o.Kind+"/"+checksum.ReplaceAllString(o.Metadata.Name, "-$1")] = o
	}
}

func wantConfig(t *testing.T, values string, lines ...string) {
	t.Helper()
	text := render(t, "vermilion", values)["ConfigMap/vermilion"].Data["redis.conf"]
	for _, line := range lines {
		if !slices.Contains(strings.Split(text, "\n"), line) {
			t.Errorf("with %s, redis.conf lacks %q:\n%s", values, line, text)
		}
	}
}

// wantText checks that the manifests contain some texts.
func wantText(t *testing.T, values string, texts ...string) {
	t.Helper()
	out, err := template(t, "vermilion", values)
	for _, text := range texts {
		if !bytes.Contains(out, []byte(text)) {
			t.Errorf("with %s, the manifests lack %q (%v)", values, text, err)
		}
	}
}

func TestVersion(t *testing.T) {
	text, err := os.ReadFile("vermilion/Chart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("\nversion: %s\nappVersion: %[1]s\n", version.Vermilion)
	if !strings.Contains(string(text), want) {
		t.Errorf("Chart.yaml lacks %q", want)
	}
}

// The chart refuses a misspelled parameter, with which no server would start.
func TestParameterList(t *testing.T) {
	const file = "vermilion/files/parameters.txt"
	var names []string
	for _, p := range config.Params() {
		names = append(names, p.Name, p.Alias, p.Valkey)
	}
	slices.Sort(names)
	want := strings.TrimSpace(strings.Join(slices.Compact(names), "\n")) + "\n"
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v); run go -C dist test ./helm -run TestParameterList -update", file, err)
	}
}

func TestMaxmemory(t *testing.T) {
	for limit, want := range map[string]string{
		"1Gi": "688mb", "1.5Gi": "1054mb", "1048576Ki": "688mb", "1G": "637mb", "500M": "297mb", `"1e9"`: "637mb",
		"1073741824": "688mb", "1073741824000m": "688mb", "1Ti": "748940mb", "null": "0",
	} {
		wantConfig(t, "resources: {requests: {memory: 1Mi}, limits: {memory: "+limit+"}}", "maxmemory "+want)
	}
}

func TestConfig(t *testing.T) {
	wantConfig(t, `config: {maxmemory: 1000000000, appendonly: no, notify-keyspace-events: "", save: [60 1, 5 100]}`,
		"maxmemory 1000000000", "appendonly no", `notify-keyspace-events ""`, "save 60 1", "save 5 100")
}

// With a factor of 0, a replica would take over however old its data is.
func TestClusterLimitsTheAgeOfReplicas(t *testing.T) {
	text := render(t, "vermilion", "mode: cluster")["ConfigMap/vermilion"].Data["redis.conf"]
	if !strings.Contains(text, "cluster-enabled yes") || strings.Contains(text, "validity-factor") {
		t.Errorf("want a cluster with the default validity factor, got:\n%s", text)
	}
}

func TestNames(t *testing.T) {
	const domain = ".vermilion-headless.shop.svc.example.org:6379"
	wantText(t, "{mode: durable, clusterDomain: example.org}",
		"- vermilion-0"+domain+",vermilion-1"+domain+",vermilion-2"+domain+"\n")

	const values = "{mode: sentinel, backup: {enabled: true}}"
	long := strings.Repeat("a", 50) + ".b"
	others := render(t, long+"1", values)
	for key, o := range render(t, long+"2", values) {
		if _, clashes := others[key]; clashes {
			t.Errorf("two releases have the %s", key)
		}
		if len(o.Metadata.Name) > 63 || (o.Kind == "StatefulSet" && len(o.Metadata.Name) > 52) {
			t.Errorf("the name of the %s is too long", key)
		}
	}
}

func TestPasswordsAreOnlyInSecrets(t *testing.T) {
	for _, mode := range []string{"standalone", "sentinel", "durable", "cluster"} {
		out, err := template(t, "vermilion", `{mode: `+mode+`, backup: {enabled: true},
			auth: {password: hunter2, existingNodeSecret: node, aclUsers: {shop: {permissions: +get, password: hunter2}}}}`)
		if err != nil {
			t.Fatal(err)
		}
		encoded := base64.StdEncoding.EncodeToString([]byte("hunter2"))
		// Kubernetes would put the value of $(NAME) on the command line, where every process can see it.
		for text, want := range map[string]int{"hunter2": 0, encoded: 2, "$(NODE_PASSWORD)": 0, "$(REDISCLI_AUTH)": 0} {
			if got := bytes.Count(out, []byte(text)); got != want {
				t.Errorf("in the mode %s, %s occurs %d times, want %d", mode, text, got, want)
			}
		}
	}
}

func TestGroupHasAJoinToken(t *testing.T) {
	text := render(t, "vermilion", "mode: durable")["ConfigMap/vermilion"].Data["auth.conf"]
	if !strings.Contains(text, "\nraft-join-token ${NODE_PASSWORD}\n") {
		t.Errorf("the nodes would prove the password of the default user:\n%s", text)
	}
}

// A server sends masterauth to any host that has its master's address.
func TestServersDoNotLogInAsNode(t *testing.T) {
	for _, mode := range []string{"standalone", "sentinel", "durable", "cluster"} {
		for line := range strings.Lines(render(t, "vermilion", "mode: "+mode)["ConfigMap/vermilion"].Data["auth.conf"]) {
			isLocal := strings.HasPrefix(line, "user node ") || strings.HasPrefix(line, "raft-join-token ")
			if strings.Contains(line, "NODE_PASSWORD") && !isLocal {
				t.Errorf("the mode %s has %s", mode, line)
			}
		}
	}
}

func TestBackupHasOnlyItsOwnPassword(t *testing.T) {
	for _, mode := range []string{"standalone", "sentinel", "durable", "cluster"} {
		values := "{backup: {enabled: true}, mode: " + mode + "}"
		out, err := template(t, "vermilion", values, "--show-only=templates/backup.yaml")
		if err != nil {
			t.Fatal(err)
		}
		secrets := regexp.MustCompile(`(?i).*secret.*`).FindAll(out, -1)
		if len(secrets) != 1 || !bytes.Contains(secrets[0], []byte(`key: "backup"`)) {
			t.Errorf("in the mode %s, the pod has %q", mode, secrets)
		}
		if !bytes.Contains(out, []byte("://backup:@")) {
			t.Errorf("in the mode %s, the pod logs in as another user:\n%s", mode, out)
		}
	}
}

// A pod of the previous revision must not give one user's password to another, and the Sentinels know the users too.
func TestUserVariables(t *testing.T) {
	const values = "{mode: sentinel, auth: {existingSecret: a, existingNodeSecret: b, aclUsers: {shop: {permissions: +get}}}}"
	user := regexp.MustCompile(`user shop on >\S+`)
	want := user.FindString(render(t, "vermilion", values)["ConfigMap/vermilion"].Data["auth.conf"])
	after := render(t, "vermilion", values, "--set=auth.aclUsers.admin.permissions=+@all")
	for name, file := range map[string]string{"vermilion": "auth.conf", "vermilion-sentinel": "sentinel.conf"} {
		if got := user.FindString(after["ConfigMap/"+name].Data[file]); got == "" || got != want {
			t.Errorf("%s has %q, want %q", file, got, want)
		}
	}
}

func TestChangesRestartTheServers(t *testing.T) {
	annotations := func(change string) string {
		const values = "auth: {password: old, existingNodeSecret: node}"
		return fmt.Sprint(render(t, "vermilion", values, "--set", change)["StatefulSet/vermilion"].Spec)
	}
	before := annotations("auth.password=old")
	for change, want := range map[string]bool{
		"auth.password=new": true, "config.timeout=5": true, "auth.aclUsers.a.permissions=+get,auth.aclUsers.a.password=a": true,
		"auth.revision=2": true, "backup.enabled=true": false, "diagnosticMode.enabled=true": false,
	} {
		if got := annotations(change) != before; got != want {
			t.Errorf("%s restarts the servers: %v, want %v", change, got, want)
		}
	}
}

// The job must ask for the labels that the files have, and each label must change only with its own file.
func TestGroupLabels(t *testing.T) {
	labels := func(change string) (labels []string) {
		const values = "{mode: durable, auth: {password: old, existingNodeSecret: node}}"
		objects := render(t, "vermilion", values, "--set", change)
		options := objects["Job/vermilion-apply"].Spec.Template.Spec.Containers[0].Command[2:4]
		env := objects["StatefulSet/vermilion"].Spec.Template.Spec.InitContainers[0].Env
		for i, file := range []string{"redis.conf", "auth.conf"} {
			label := "chart-" + strings.TrimPrefix(options[i], "--")
			text := objects["ConfigMap/vermilion"].Data[file]
			text = strings.ReplaceAll(text, "${USERS_LABEL_SUFFIX}", env[len(env)-1].Value)
			if !slices.Contains(strings.Split(text, "\n"), "raft-labels "+label) {
				t.Errorf("%s lacks the label %s:\n%s", file, label, text)
			}
			labels = append(labels, label)
		}
		return labels
	}
	before := labels("auth.password=old")
	for change, want := range map[string][2]bool{
		"image.tag=next":    {false, false},
		"config.timeout=5":  {true, false},
		"auth.password=new": {false, true},
		"auth.aclUsers.a.permissions=+get,auth.aclUsers.a.password=a": {false, true},
		"auth.revision=2":    {false, true},
		"podAnnotations.a=b": {false, false},
		"replicaCount=5":     {false, false},
	} {
		after := labels(change)
		if got := [2]bool{after[0] != before[0], after[1] != before[1]}; got != want {
			t.Errorf("%s changes the labels of the settings and the users: %v, want %v", change, got, want)
		}
	}
}

func TestOnlyTheRolloutOfAGroupAppliesFiles(t *testing.T) {
	for _, values := range []string{"mode: cluster", "{mode: durable, updateStrategy: {type: OnDelete}}"} {
		command := render(t, "vermilion", values)["Job/vermilion-apply"].Spec.Template.Spec.Containers[0].Command
		if text := fmt.Sprint(command); strings.Contains(text, "--users") || strings.Contains(text, "--settings") {
			t.Errorf("with %s, the job runs %q", values, command)
		}
	}
}

// Without access to a cluster, the chart gives the same manifests each time, or names the value that it needs.
func TestRenderingIsDeterministic(t *testing.T) {
	for _, mode := range []string{"standalone", "sentinel", "cluster", "durable", "durable, durable: {shards: 2}"} {
		values := "{backup: {enabled: true}, mode: " + mode + "}"
		first, err := template(t, "vermilion", values)
		if second, _ := template(t, "vermilion", values); err != nil || !bytes.Equal(first, second) {
			t.Errorf("with %s, two renderings differ (%v)", values, err)
		}
	}
	for values, want := range map[string]string{
		"auth: {enabled: false}":        "set auth.existingNodeSecret.",
		"auth: {existingSecret: a}":     "set auth.existingNodeSecret.",
		"auth: {existingNodeSecret: b}": "set auth.existingSecret.",
		"auth: {password: a, existingNodeSecret: b, aclUsers: {shop: {permissions: +get}}}": "set auth.existingSecret.",
	} {
		if _, err := template(t, "vermilion", values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}

// Each shard has its own objects, and a further one changes none of them.
func TestShards(t *testing.T) {
	one := render(t, "vermilion", "{mode: durable, durable: {shards: 1}, backup: {enabled: true}}")
	two := render(t, "vermilion", "{mode: durable, durable: {shards: 2}, backup: {enabled: true}}")
	for _, key := range []string{"StatefulSet/vermilion", "ConfigMap/vermilion", "Deployment/vermilion-backup"} {
		if !reflect.DeepEqual(one[key], two[key]) {
			t.Errorf("a second shard changes the %s", key)
		}
	}
	for _, key := range []string{"StatefulSet/vermilion-s2", "PodDisruptionBudget/vermilion-s2"} {
		if _, ok := two[key]; !ok {
			t.Errorf("there is no %s", key)
		}
	}
}

func TestOpenShiftAssignsTheIDs(t *testing.T) {
	ids := regexp.MustCompile(`"(runAsUser|runAsGroup|fsGroup)"`)
	for option, want := range map[string]bool{
		"--set=mode=sentinel": true, "--api-versions=security.openshift.io/v1": false,
		"--set=global.compatibility.openshift.adaptSecurityContext=force": false,
	} {
		out, err := template(t, "vermilion", "{mode: sentinel, backup: {enabled: true}}", option)
		if err != nil || ids.Match(out) != want {
			t.Errorf("with %s, want fixed IDs: %v (%v)", option, want, err)
		}
	}
}

// Argo CD runs this job before it creates anything else.
func TestFirstJobNeedsNothing(t *testing.T) {
	out, err := template(t, "vermilion", "{mode: sentinel, tls: {enabled: true, existingSecret: a}}",
		"--show-only=templates/jobs.yaml")
	if err != nil || bytes.Contains(out, []byte("serviceAccountName")) || bytes.Count(out, []byte("optional: true")) != 2 {
		t.Errorf("got %v:\n%s", err, out)
	}
}

// A rollback must not load the files that an older revision has left under another name.
func TestLayoutHasTheNamesOfFiles(t *testing.T) {
	wantText(t, "{mode: cluster, config: {appenddirname: aof}}", " config.appenddirname=aof ")
}

func TestBacklogFollowsMaxmemory(t *testing.T) {
	wantConfig(t, "{mode: sentinel, config: {maxmemory: 20m}}", "repl-backlog-size 5000000")
}

func TestMemoryOnly(t *testing.T) {
	for config, want := range map[string]bool{
		`{appendonly: no, save: ""}`: true, `{appendonly: no}`: false, `{appendonly: no, save: [60 1]}`: false,
		`{save: ""}`: false,
	} {
		servers := render(t, "vermilion", "{mode: sentinel, config: "+config+"}")["StatefulSet/vermilion"]
		if got := slices.Contains(servers.Spec.Template.Spec.Containers[0].Command, "--memory-only"); got != want {
			t.Errorf("with %s, the pods have --memory-only: %v, want %v", config, got, want)
		}
	}
}

func TestNullValues(t *testing.T) {
	render(t, "vermilion", `{mode: durable, config: null, podAnnotations: null, affinity: null, backup: {enabled: true},
		jobs: {podAnnotations: null}, auth: {password: a, existingSecret: null, existingNodeSecret: b}}`)
}

func TestOptionalFields(t *testing.T) {
	wantText(t, "service: {type: LoadBalancer, nodePort: 30001, loadBalancerSourceRanges: [10.0.0.0/8]}",
		"nodePort: 30001", "- 10.0.0.0/8", "appProtocol: tcp")
	wantText(t, `{persistence: {existingClaim: "{{ .Release.Name }}-old"}, extraContainers: [{name: shell}]}`,
		`claimName: "vermilion-old"`, `{"name":"shell"}`)
	wantText(t, `{auth: {existingSecret: "{{ .Release.Name }}-a", existingNodeSecret: "{{ .Release.Name }}-b"},
		tls: {enabled: true, existingSecret: "{{ .Release.Namespace }}-c"}}`, `"vermilion-a"`, `"vermilion-b"`, `"shop-c"`)
	wantText(t, "{mode: sentinel, sentinel: {masterName: orders}, backup: {enabled: true}}",
		"--master-name=orders", "parallel-syncs orders", ":26379/orders", "name: vermilion-master")
}

func TestOnlyAnInstallationRestores(t *testing.T) {
	const values, job = "restore: {enabled: true, repository: s3://a/b}", "Job/vermilion-restore"
	if _, ok := render(t, "vermilion", values)[job]; !ok {
		t.Error("an installation has no job")
	}
	if _, ok := render(t, "vermilion", values, "--is-upgrade")[job]; ok {
		t.Error("an upgrade has a job")
	}
}

func TestBadValues(t *testing.T) {
	for _, c := range []struct{ values, want string }{
		{"mode: raft", "durable"},
		{"{mode: durable, jobs: {allowEviction: true}}", "raise maxmemory"},
		{"auth: {existingSecret: a, existingNodeSecret: a}", "existingNodeSecretKey"},
		{"auth: {password: a, existingNodeSecret: b, existingNodeSecretBackupKey: password}", "BackupKey to a key"},
		{"auth: {password: a, existingNodeSecret: b, aclUsers: {backup: {permissions: +get, password: a}}}", "user backup"},
		{"livenessProbe: {timeoutSeconds: 2}", "at least 4"},
		{"config: {maxmemory: 1023mb}", "would be killed"},
		{"config: {repl-backlog-size: 4gb}", "would be killed"},
		{"config: {maxmemory: 20mb, repl-backlog-size: 20mb}", "no room for keys"},
		{"{mode: sentinel, service: &s {type: NodePort, nodePort: 30001}, sentinel: {masterService: *s}}", "differ"},
		{"replicas: 3", "replicas"},
		{"{mode: durable, replicaCount: 4}", "must be 3, 5 or 7"},
		{"{mode: durable, persistence: {enabled: false}}", "needs persistence.enabled"},
		{"resources: {limits: {memory: 1GB}}", "1GB"},
		{"resources: {requests: {memory: 0}, limits: {memory: 512m}}", "at least 96Mi"},
		{"resources: {limits: {memory: 256Mi}}", "more than the limit"},
		{"config: {maxmemory: 4gb}", "would be killed"},
		{"config: {maxmemory: 1Gi}", "units of redis.conf"},
		{"durable: {shards: 2}", "needs the mode durable"},
		{"service: {nodePort: 30001}", "needs the type NodePort or LoadBalancer"},
		{"{mode: cluster, persistence: {existingClaim: a}}", "the mode standalone"},
		{"config: {maxmemory-polcy: noeviction}", "config.maxmemory-polcy is not a parameter"},
		{"config: {requirepass: x}", "the chart manages it"},
		{"tier: {enabled: true, size: 500Mi}", "at least 1Gi"},
		{"{tier: {enabled: true}, config: {tier-max-size: 1gb}}", "See tier.size"},
		{"{tier: {enabled: true}, config: {maxmemory: 0}}", "without a maxmemory"},
		{"{mode: sentinel, config: {repl-rollback-protection: no}}", "the pods rely on it"},
		{"{mode: cluster, config: {repl-rollback-protection: strict}}", "for ever"},
		{`config: {timeout: "1\nrequirepass x"}`, "timeout"},
		{"config: {raft-join-token: x}", "the chart manages it"},
		{"auth: {password: x, existingSecret: s}", "either auth.password or auth.existingSecret"},
		{"auth: {existingNodeSecret: vermilion-node}", "the chart's own Secret"},
		{"auth: {enabled: false, password: x}", "need auth.enabled"},
		{"auth: {aclUsers: {node: {permissions: +get}}}", "cannot have the user node"},
		{`auth: {aclUsers: {a: {permissions: "+get >x"}}}`, "must not have a password"},
		{"tls: {enabled: true}", "needs tls.existingSecret"},
		{"metrics: {prometheusRule: {enabled: true}}", "needs metrics.podMonitor.enabled"},
		{"metrics: {podMonitor: {enabled: true}, prometheusRule: {enabled: true, disabledAlerts: [X]}}", "no alert X"},
		{"restore: {enabled: true}", "needs either"},
		{"{restore: {enabled: true, existingClaim: vermilion-backup}, backup: {enabled: true}}", "another place"},
	} {
		if _, err := template(t, "vermilion", c.values); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", c.values, err, c.want)
		}
	}
}
