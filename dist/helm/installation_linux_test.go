package helm

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// An installation runs the commands and the files of the rendered chart as local processes, without Kubernetes. Each
// pod has a loopback address in place of its name, and a directory in place of its volumes.
type installation struct {
	t       *testing.T
	objects map[string]object
	root    string
	hasTLS  bool
	ports   map[string]string // from the chart's to the local ones
	ips     map[string]string // by the name of the pod
	pods    map[string]*process
}

// A process is the main container of a pod.
type process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// secretValue returns the password that the installation has under a key of a Secret.
func secretValue(secret, key string) string {
	return secret + "-" + key + "-" + strings.Repeat("x", 32)
}

var (
	nodePassword    = secretValue("node", "password")
	defaultPassword = secretValue("passwords", "password")
)

// install starts the servers and Sentinels, and runs the job that follows an installation.
func install(t *testing.T, values string) *installation {
	t.Helper()
	in := &installation{
		t: t, root: t.TempDir(), ports: map[string]string{}, ips: map[string]string{}, pods: map[string]*process{},
	}
	for _, port := range []string{"6379", "6380", "26379", "9121", "9122", "9123"} {
		free, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		in.ports[port] = strconv.Itoa(free)
	}
	in.hasTLS = strings.Contains(values, "tls:")
	if in.hasTLS {
		in.writeCertificates()
	}
	t.Cleanup(in.showLogs)
	in.upgrade(values)
	return in
}

// writeCertificates writes the files that all pods have in /tls.
func (in *installation) writeCertificates() {
	authority := certtest.NewAuthority(in.t)
	pair := authority.IssueForHosts("vermilion")
	in.check(os.Mkdir(filepath.Join(in.root, "tls"), 0o700))
	for name, file := range map[string]string{"tls.crt": pair.Cert, "tls.key": pair.Key, "ca.crt": authority.File} {
		in.check(os.Symlink(file, filepath.Join(in.root, "tls", name)))
	}
}

// upgrade starts the pods that the values add, and runs the job that follows. It replaces no pod.
func (in *installation) upgrade(values string, options ...string) {
	in.t.Helper()
	in.objects = render(in.t, "vermilion", values, options...)
	in.startMissing()
	if _, ok := in.objects["Job/vermilion-apply"]; ok {
		in.mustRunJob("apply")
	}
}

// startMissing starts the pods that have never run, and waits until all are ready.
func (in *installation) startMissing() {
	in.t.Helper()
	oracle.Tool(in.t, "redis-server") // the other programs look for it next to themselves
	for _, pod := range in.members() {
		if in.pods[pod] == nil {
			in.start(pod)
		}
	}
	in.awaitReady()
}

// members returns the names of the pods of all StatefulSets.
func (in *installation) members() (pods []string) {
	for _, o := range in.objects {
		for i := 0; o.Kind == "StatefulSet" && i < o.Spec.Replicas; i++ {
			pods = append(pods, fmt.Sprint(o.Metadata.Name, "-", i))
		}
	}
	slices.Sort(pods)
	return pods
}

func isSentinel(pod string) bool { return strings.Contains(pod, "sentinel") }

func (in *installation) servers() []string { return slices.DeleteFunc(in.members(), isSentinel) }

func (in *installation) ip(pod string) string {
	if in.ips[pod] == "" {
		in.ips[pod] = fmt.Sprint("127.0.1.", len(in.ips)+1)
	}
	return in.ips[pod]
}

// address returns the local address for a port of a pod.
func (in *installation) address(pod, port string) string {
	return net.JoinHostPort(in.ip(pod), in.ports[port])
}

// dataPort returns the chart's port for the clients of a pod.
func dataPort(pod string) string {
	if isSentinel(pod) {
		return "26379"
	}
	return "6379"
}

var (
	podHost   = regexp.MustCompile(`([\w-]+-\d+)\.[\w-]+-headless\.shop\.svc\.cluster\.local`)
	chartPort = regexp.MustCompile(`\b(6379|6380|26379|912[123])\b`)
	mountPath = regexp.MustCompile(`(^|[ =])/(config|secrets|data|tmp/spool|backup)\b`)
)

// localize replaces the names, ports and paths in an argument or a file of a pod.
func (in *installation) localize(pod, text string) string {
	ip := in.ip(pod)
	text = strings.NewReplacer("$(POD_NAME)", pod, "$(POD_IP)", ip, "--metrics=:", "--metrics="+ip+":",
		`metrics-bind ""`, fmt.Sprintf("metrics-bind %s\nbind %[1]s\nbind-source-addr %[1]s", ip)).Replace(text)
	text = podHost.ReplaceAllStringFunc(text, func(host string) string { return in.ip(host[:strings.Index(host, ".")]) })
	text = chartPort.ReplaceAllStringFunc(text, func(port string) string { return in.ports[port] })
	text = mountPath.ReplaceAllString(text, "${1}"+filepath.Join(in.root, pod)+"/$2")
	return strings.ReplaceAll(text, "/tls/", in.root+"/tls/")
}

// command returns the command of a container. Its output is appended to the pod's log.
func (in *installation) command(pod string, c container) *exec.Cmd {
	in.t.Helper()
	args := slices.Clone(c.Command[1:])
	if c.Command[0] == "redis-pod" {
		args = slices.Insert(args, 1, "--dir=/data", "--config=/config", "--ready=$(POD_IP):9122",
			"--tunnel=$(POD_IP):9123", "--forward=$(POD_IP):6380", "--metrics=$(POD_IP):9121")
		args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--service=") })
	}
	for i := range args {
		args[i] = in.localize(pod, args[i])
	}
	cmd := exec.Command(oracle.Tool(in.t, c.Command[0]), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Env = []string{"TMPDIR=" + os.TempDir()}
	for _, v := range c.Env {
		ref := v.ValueFrom.SecretKeyRef
		cmd.Env = append(cmd.Env, v.Name+"="+cmp.Or(v.Value, secretValue(ref.Name, ref.Key)))
	}
	log, err := os.OpenFile(filepath.Join(in.root, pod+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	in.check(err)
	in.t.Cleanup(func() { log.Close() })
	cmd.Stdout, cmd.Stderr = log, log
	return cmd
}

func (in *installation) check(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}

// start starts a pod of a StatefulSet.
func (in *installation) start(pod string) {
	in.t.Helper()
	for _, volume := range []string{"config", "secrets", "data"} {
		in.check(os.MkdirAll(filepath.Join(in.root, pod, volume), 0o700))
	}
	files := in.objects["ConfigMap/vermilion"].Data
	if isSentinel(pod) {
		files = in.objects["ConfigMap/vermilion-sentinel"].Data
	}
	for name, text := range files {
		in.check(os.WriteFile(filepath.Join(in.root, pod, "config", name), []byte(in.localize(pod, text)), 0o600))
	}
	in.launch(pod, "StatefulSet/"+pod[:strings.LastIndex(pod, "-")])
}

// launch runs the init containers of a workload's pod, and starts its main container.
func (in *installation) launch(pod, workload string) *process {
	in.t.Helper()
	spec := in.objects[workload].Spec.Template.Spec
	for _, c := range spec.InitContainers {
		in.check(in.command(pod, c).Run())
	}
	p := &process{cmd: in.command(pod, spec.Containers[0]), exited: make(chan struct{})}
	in.check(p.cmd.Start())
	go func() {
		_ = p.cmd.Wait() // the result is in ProcessState
		close(p.exited)
	}()
	in.t.Cleanup(p.kill)
	in.pods[pod] = p
	return p
}

// kill ends the process and its children.
func (p *process) kill() {
	select {
	case <-p.exited:
	default:
		_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // fails if they have just exited
		<-p.exited
	}
}

// awaitSuccess waits until the main container of a pod has ended, which it must do without an error.
func (in *installation) awaitSuccess(pod string) {
	in.t.Helper()
	p := in.pods[pod]
	<-p.exited
	if !p.cmd.ProcessState.Success() {
		in.t.Fatalf("%s has ended with %v", pod, p.cmd.ProcessState)
	}
}

func (in *installation) mustRunJob(name string) {
	in.t.Helper()
	in.launch(name, "Job/vermilion-"+name)
	in.awaitSuccess(name)
}

// awaitReady waits until redis-pod reports all pods as ready.
func (in *installation) awaitReady() {
	in.t.Helper()
	for _, pod := range in.members() {
		oracle.Eventually(in.t, pod+" is ready", func() bool {
			response, err := http.Get("http://" + in.address(pod, "9122") + "/ready")
			if err != nil {
				return false
			}
			defer response.Body.Close()
			return response.StatusCode == http.StatusOK
		})
	}
}

// cli runs redis-cli as the user default against a pod, and returns its output.
func (in *installation) cli(pod string, args ...string) string {
	in.t.Helper()
	args = append([]string{"-c", "-h", in.ip(pod), "-p", in.ports[dataPort(pod)]}, args...)
	if in.hasTLS {
		args = slices.Insert(args, 0, "--tls", "--insecure")
	}
	cmd := oracle.ToolCommand(in.t, "redis-cli", args...)
	cmd.Env = []string{"REDISCLI_AUTH=" + defaultPassword}
	output, err := cmd.CombinedOutput()
	if err != nil {
		in.t.Fatalf("redis-cli %s: %v\n%s", args, err, output)
	}
	return strings.TrimSpace(string(output))
}

// log returns the output of a pod.
func (in *installation) log(pod string) string {
	text, _ := os.ReadFile(filepath.Join(in.root, pod+".log")) // a pod that has not started has none
	return string(text)
}

func (in *installation) showLogs() {
	if !in.t.Failed() {
		return
	}
	for pod := range in.ips {
		text := in.log(pod)
		in.t.Logf("log of %s at %s:\n%s", pod, in.ip(pod), text[max(0, len(text)-2000):])
	}
}
