package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
)

const groupFile = "group.yaml"

// portParameters maps the names of a node's container ports to the parameters that set them.
var portParameters = map[string]string{"redis": "port", "proxy": "raft-proxy-port", "metrics": "metrics-port"}

// runGroup runs all pods of groupFile, because none becomes ready alone. Then it runs their probes, and writes through
// the port that the clients' service leads to.
func runGroup(t *testing.T, bin string) {
	const password = "secret"
	objects := map[string]object{}
	for _, o := range readObjects(t, groupFile) {
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
	set, config := objects["StatefulSet/redis-group"].Spec, objects["ConfigMap/redis-group"].Data["redis.conf"]
	if set.PodManagementPolicy != "Parallel" || !objects["Service/"+set.ServiceName].Spec.PublishNotReadyAddresses {
		t.Error("the pods must start together and find each other before they are ready")
	}
	c := set.Template.Spec.Containers[0]
	checkImage(t, c)
	for _, p := range c.Ports {
		line := fmt.Sprintln(portParameters[p.Name], p.ContainerPort)
		if isDefault := p.Name == "redis" || p.Name == "bus"; !isDefault && !strings.Contains(config, line) {
			t.Errorf("the configuration lacks %q", line)
		}
	}
	pods := make([]map[string]string, set.Replicas) // the local ports of each pod, by name
	for i := range pods {
		pods[i] = localPorts(t)
		address := fmt.Sprintf("redis-group-%d.%s:6379", i, set.ServiceName)
		config = strings.Replace(config, address, "127.0.0.1:"+pods[i]["redis"], 1)
	}
	for _, ports := range pods {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "redis.conf"), strings.Replace(config, "/data", dir, 1))
		words := slices.Clone(c.Command)
		for i := range words {
			words[i] = strings.NewReplacer("/config", dir, "$(REDISCLI_AUTH)", password).Replace(words[i])
		}
		for name, parameter := range portParameters {
			words = append(words, "--"+parameter, ports[name])
		}
		startServer(t, exec.Command(filepath.Join(bin, words[0]), words[1:]...))
	}

	wantOutput := func(want, port string, words ...string) {
		eventually(t, func() error {
			cmd := exec.Command(filepath.Join(bin, words[0]), append([]string{"-p", port}, words[1:]...)...)
			cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+password)
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
				return fmt.Errorf("%q: %v, %q", words, err, out)
			}
			return nil
		})
	}
	for _, ports := range pods {
		get := c.ReadinessProbe.HTTPGet
		eventually(t, func() error { return checkURL("http://127.0.0.1:" + ports[get.Port] + get.Path) })
		wantOutput("PONG\n", ports["redis"], c.LivenessProbe.Exec.Command...)
		target := objects["Service/redis-group"].Spec.Ports[0].TargetPort
		wantOutput("OK\n", ports[target], "redis-cli", "set", "k", "v")
	}
}

// localPorts returns a free port for each name in portParameters.
func localPorts(t *testing.T) map[string]string {
	t.Helper()
	ports := map[string]string{}
	for name := range portParameters {
		port, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		ports[name] = strconv.Itoa(port)
	}
	return ports
}

func checkURL(url string) error {
	reply, err := http.Get(url)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, reply.Status)
	}
	return nil
}

// eventually calls f until it succeeds, for at least a minute.
func eventually(t *testing.T, f func() error) {
	t.Helper()
	err := f()
	for i := 0; err != nil && i < 600; i++ {
		time.Sleep(100 * time.Millisecond)
		err = f()
	}
	if err != nil {
		t.Fatal(err)
	}
}
