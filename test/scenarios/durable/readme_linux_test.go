package durable

import (
	"encoding/csv"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// README's examples use ports from defaultPort to lastPort. The test shifts them all by the same amount, so that ports
// which collide in README also collide here.
const (
	defaultPort = 6379
	lastPort    = 6409
)

var (
	codeBlock  = regexp.MustCompile("(?s)```\\w*\n(.*?)```")
	portNumber = regexp.MustCompile(`\b63[7-9]\d\b`)
	clientURL  = regexp.MustCompile("`(redis://.*?)`")
	position   = regexp.MustCompile(`[0-9a-f]{40}:\d+`)
	quoted     = regexp.MustCompile(`".*"`)
)

// newcomer follows README, and leaves every server running once it is started.
type newcomer struct {
	t     *testing.T
	dir   string // the working directory, with the programs in bin/
	shift int    // added to every port
	url   string // with which a client reaches the group on three machines
	group *localGroup

	counted  func() string // the output of the counter so far
	position string        // of the FLUSHALL, as printed by redis-backup log
}

// TestReadme runs the examples of README.md and then those of the tour, in the order in which they are printed.
func TestReadme(t *testing.T) {
	var text []byte
	for _, name := range []string{"README.md", "docs/getting-started/tour.md"} {
		page, err := os.ReadFile("../../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, page...)
	}
	n := &newcomer{t: t, dir: t.TempDir(), shift: consecutivePorts(t, lastPort-defaultPort+1) - defaultPort}
	t.Parallel() // only now, so that no other test takes a port in between
	shifted := portNumber.ReplaceAllStringFunc(string(text), func(number string) string {
		port, _ := strconv.Atoi(number)
		return strconv.Itoa(port + n.shift)
	})
	shifted = strings.ReplaceAll(shifted, "\\\n", "")
	n.url = clientURL.FindStringSubmatch(shifted)[1]
	for _, block := range codeBlock.FindAllStringSubmatch(shifted, -1) {
		switch code := block[1]; {
		case strings.HasPrefix(code, "$ "): // commands with their output
			for _, step := range strings.Split("\n"+code, "\n$ ")[1:] {
				line, output, _ := strings.Cut(step, "\n")
				line, _, _ = strings.Cut(line, "#")
				n.run(line, output)
			}
		default: // commands, whose comments may quote their output
			for line := range strings.Lines(code) {
				line, comment, _ := strings.Cut(line, "#")
				n.run(line, quoted.FindString(comment))
			}
		}
	}
	if n.group == nil {
		t.Error("README has no example of --local-group")
	}
}

// program returns the path of the program that a command line runs from bin/.
func (n *newcomer) program(args []string) string { return oracle.Tool(n.t, filepath.Base(args[0])) }

// run runs one command line. output is what README shows after it, if anything.
func (n *newcomer) run(line, output string) {
	args := strings.Fields(strings.TrimSuffix(strings.TrimSpace(line), "&"))
	switch line = strings.Join(args, " "); {
	case line == "./test/quick": // this test run
	case strings.Contains(line, "--raft-nodes"):
		n.runOnThreeMachines(line)
	case args[0] == "redis-relay":
		n.runRelay(line)
	case line == "go run ./cmd/redis-server":
		n.start(oracle.Ours(n.t).Path, "--bind", "127.0.0.1", "--port", strconv.Itoa(defaultPort+n.shift))
		n.awaitServer(fmt.Sprint("127.0.0.1:", defaultPort+n.shift))
	case line == "go build -o bin/ ./cmd/...": // package oracle builds each program when it is needed
	case strings.HasPrefix(line, "bin/redis-server --local-group"):
		n.group = startLocalGroup(n.t, n.port(args, "--port"))
		n.group.awaitNumbers(n.t, "kill -9", 1)
	case args[0] == "bin/redis-console":
		printed := n.start(n.program(args), append([]string{"--listen", "127.0.0.1:0"}, args[1:]...)...)
		want, _, _ := strings.Cut(output, "8001")
		oracle.Eventually(n.t, "the console prints "+want, func() bool { return strings.Contains(printed(), want) })
	case args[0] == "bin/redis-backup":
		n.backup(args)
	case args[0] == "bin/redis-cli" && slices.Contains(args, "-r"):
		n.counted = n.start(n.program(args), args[1:]...)
		n.awaitCounter()
	case args[0] == "bin/redis-cli":
		n.cli(args, output)
	case strings.HasPrefix(line, "kill -9"):
		for kill := 1; kill <= 2; kill++ { // the second leader may be any other node
			leaders := n.group.awaitNumbers(n.t, "kill -9", kill)
			if err := syscall.Kill(leaders[len(leaders)-1], syscall.SIGKILL); err != nil {
				n.t.Fatal(err)
			}
			n.awaitCounter()
			n.group.awaitNumbers(n.t, "PID", 3+kill) // the node has been restarted
		}
	default:
		n.t.Fatalf("the test cannot run README's command %q", line)
	}
}

// awaitCounter waits until the counter has advanced, and checks all that it has printed.
func (n *newcomer) awaitCounter() {
	goal := strings.Count(n.counted(), "\n") + 3
	oracle.Eventually(n.t, "the counter advances", func() bool { return strings.Count(n.counted(), "\n") >= goal })
	for i, line := range strings.Split(n.counted(), "\n")[:goal] {
		if line != strconv.Itoa(i+1) {
			n.t.Fatalf("the counter has printed:\n%s", n.counted())
		}
	}
}

// hosts stand for README's three machines, and applicationHost for that of the application.
var hosts = map[string]string{"a": "127.0.0.2", "b": "127.0.0.3", "c": "127.0.0.4"}

const applicationHost = "127.0.0.5"

func withHosts(line string) string {
	for name, host := range hosts {
		line = regexp.MustCompile(`\b`+name+`:`).ReplaceAllString(line, host+":")
	}
	return line
}

// runOnThreeMachines starts the nodes a, b and c.
func (n *newcomer) runOnThreeMachines(line string) {
	reader := csv.NewReader(strings.NewReader(withHosts(line))) // it treats quotes as a shell does
	reader.Comma = ' '
	words, err := reader.Read()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, host := range hosts {
		machine := []string{"--bind", host, "--port", strconv.Itoa(defaultPort + n.shift), "--dir", n.t.TempDir()}
		n.start(oracle.Ours(n.t).Path, append(words[1:], machine...)...)
	}
}

// runRelay starts the relay to those nodes, and uses README's URL.
func (n *newcomer) runRelay(line string) {
	args := strings.Fields(withHosts(strings.Replace(line, "127.0.0.1", applicationHost, 1)))
	n.start(n.program(args), args[1:]...)
	url := strings.Replace(n.url, "127.0.0.1", applicationHost, 1)
	oracle.Eventually(n.t, url+" accepts a write", func() bool {
		reply, _ := exec.Command(oracle.Tool(n.t, "redis-cli"), "-u", url, "set", "k", "v").Output()
		return string(reply) == "OK\n"
	})
}

// backup runs a subcommand of redis-backup, and waits for its effect.
func (n *newcomer) backup(args []string) {
	program := n.program(args)
	run := func(args ...string) (string, error) {
		cmd := exec.Command(program, args...)
		cmd.Dir = n.dir
		text, err := cmd.CombinedOutput()
		return string(text), err
	}
	switch args[1] {
	case "run":
		n.start(program, append(args[1:], "--spool", n.t.TempDir())...)
		oracle.Eventually(n.t, "a base is stored", func() bool {
			text, _ := run("list", args[3])
			return position.MatchString(text)
		})
	case "log":
		oracle.Eventually(n.t, "the log has the command", func() bool {
			text, _ := run(args[1:]...)
			n.position = position.FindString(text)
			return n.position != ""
		})
	default:
		line := position.ReplaceAllString(strings.Join(args[1:], " "), n.position)
		if text, err := run(append(strings.Fields(line), "--server", oracle.Ours(n.t).Path)...); err != nil {
			n.t.Fatalf("%s: %v\n%s", line, err, text)
		}
	}
}

// port returns the value of a port option, or the shifted default port.
func (n *newcomer) port(args []string, option string) int {
	for i := 1; i < len(args); i++ {
		if port, err := strconv.Atoi(args[i]); err == nil && args[i-1] == option {
			return port
		}
	}
	return defaultPort + n.shift
}

// start runs a program until the test ends, and returns a function that reads its output so far.
func (n *newcomer) start(program string, args ...string) (printed func() string) {
	output, err := os.CreateTemp(n.dir, "output")
	if err != nil {
		n.t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir = n.dir
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if cmd.ProcessState.Exited() {
			text, _ := os.ReadFile(output.Name())
			n.t.Errorf("%s has exited:\n%s", cmd, text)
		}
	})
	return func() string {
		text, _ := os.ReadFile(output.Name())
		return string(text)
	}
}

func (n *newcomer) awaitServer(address string) {
	oracle.Eventually(n.t, "a server answers on "+address, func() bool {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return false
		}
		defer conn.Close()
		reply, _ := oracle.NewClient(conn).Do("PING")
		return string(reply.Text) == "PONG"
	})
}

// cli runs redis-cli, and compares its output with what README shows.
func (n *newcomer) cli(args []string, want string) {
	got, err := exec.Command(n.program(args), append([]string{"--no-raw"}, args[1:]...)...).CombinedOutput()
	if err != nil || strings.Contains(string(got), "(error)") || !strings.HasPrefix(string(got), want) {
		n.t.Fatalf("%q: %v\ngot:\n%s\nREADME has:\n%s", args, err, got, want)
	}
}
