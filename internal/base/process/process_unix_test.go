//go:build unix

package process

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// TestMain lets tests run this binary as a child process, in a mode that an environment variable selects.
func TestMain(m *testing.M) {
	switch os.Getenv("PROCESS_TEST_CHILD") {
	case "title":
		titleChild()
	case "daemon":
		daemonChild()
	default:
		os.Exit(m.Run())
	}
	os.Exit(0)
}

// titleChild sets the title that each line of standard input holds and prints what the kernel shows.
func titleChild() {
	ReserveTitle()
	ReserveTitle()
	args, env := fmt.Sprintf("%q", os.Args[1:]), os.Getenv("PROCESS_TEST_ENV")
	text, _ := io.ReadAll(os.Stdin)
	for title := range strings.Lines(string(text)) {
		SetTitle(strings.TrimSuffix(title, "\n"))
		cmdline, _ := os.ReadFile("/proc/self/cmdline")
		fmt.Printf("%s\n", cmdline)
	}
	fmt.Println(args == fmt.Sprintf("%q", os.Args[1:]), env == os.Getenv("PROCESS_TEST_ENV"), os.Args[2], env)
}

func TestTitle(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("process titles are supported only on Linux")
	}
	long := strings.Repeat("long title ", 20)
	cmd := exec.Command(os.Args[0], "", "arguments", "")
	args := len(strings.Join(cmd.Args, " ")) // with a space for each zero byte but the last
	exact := strings.Repeat("e", args)
	titles := []string{"redis-server *:6379", long, "short again", exact, exact[1:], exact + "e", ""}
	// Long titles extend into the environment.
	cmd.Env = []string{"PROCESS_TEST_CHILD=title", "PROCESS_TEST_ENV=" + strings.Repeat("v", 300)}
	cmd.Stdin = strings.NewReader(strings.Join(titles, "\n") + "\n")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(out), "\n")
	for i, title := range titles {
		if got := strings.TrimRight(lines[i], "\x00 "); got != strings.TrimRight(title, " ") {
			t.Errorf("title %d is %q, want %q", i, lines[i], title)
		}
	}
	if want := "true true arguments " + strings.Repeat("v", 300); lines[len(titles)] != want {
		t.Errorf("arguments and environment after titles: %q, want %q", lines[len(titles)], want)
	}
}

// daemonChild daemonizes. The detached process then connects to a socket and reports its state.
func daemonChild() {
	if !Detached() {
		read, _ := io.ReadAll(os.Stdin)
		dir := OpenWorkingDir()
		if err := os.Chdir("/"); err != nil {
			os.Exit(1)
		}
		pid, err := Daemonize([]string{"name", "arg"}, dir, read)
		fmt.Println(pid, err)
		return
	}
	conn, err := net.Dial("unix", os.Getenv("DAEMON_SOCKET"))
	if err != nil {
		os.Exit(1)
	}
	read, _ := io.ReadAll(os.Stdin)
	dir, _ := os.Getwd()
	sid, _, _ := syscall.Syscall(syscall.SYS_GETSID, 0, 0, 0)
	fmt.Fprintf(conn, "%d|%v|%q|%s|%s|%v", os.Getpid(), int(sid) == os.Getpid(), os.Args, dir, read, Detached())
	name, _ := os.ReadFile("/proc/self/comm") // empty except on Linux
	fmt.Fprintf(conn, "\x00%s", name)
	conn.Close()
}

func TestDaemonize(t *testing.T) {
	dir, err := os.MkdirTemp("", "daemon")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	sock := filepath.Join(dir, "s")
	ln, err := net.Listen("unix", sock)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, stdin := range []string{"", strings.Repeat("config\n", 20000)} {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), "PROCESS_TEST_CHILD=daemon", "DAEMON_SOCKET="+sock)
		cmd.Dir = dir
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		pid, rest, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
		if rest != "<nil>" {
			t.Fatalf("Daemonize: %s", out)
		}
		conn, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		report, _ := io.ReadAll(conn)
		conn.Close()
		got, _, _ := strings.Cut(string(report), "\x00")
		if want := pid + `|true|["name" "arg"]|` + dir + "|" + stdin + "|false"; got != want {
			t.Errorf("the daemon says\n%.200q\nwant\n%.200q", got, want)
		}
	}
}

// After "sudo -u redis", the working directory or its parent is often closed to the user.
func TestDaemonizeInClosedDirectory(t *testing.T) {
	for _, closed := range []string{".", ".."} {
		daemonizeUnprivileged(t, publicDir(t), "chmod 0 "+closed+` && "$0/program"`)
	}
}

func TestDaemonizeProgramInClosedDirectory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux can execute a program without its path")
	}
	top := publicDir(t)
	ln, err := net.Listen("unix", top+"/socket")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if err := os.Chmod(top+"/socket", 0o777); err != nil {
		t.Fatal(err)
	}
	daemonizeUnprivileged(t, top, `cp "$0/program" . && chmod 0 .. && DAEMON_SOCKET="$0/socket" ./program`)
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got, _ := io.ReadAll(conn); !strings.HasSuffix(string(got), "\x00name\n") {
		t.Errorf("the daemon is not named after its command line: %q", got)
	}
}

// daemonizeUnprivileged copies the test binary to top/program, and checks that a shell command daemonizes it. The
// command runs in top/home/work, with top as $0.
func daemonizeUnprivileged(t *testing.T, top, command string) {
	program, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(top+"/program", program, 0o755); err != nil {
		t.Fatal(err)
	}
	script := "mkdir -p home/work && cd home/work && " + command + `; chmod 700 "$0/home" "$0/home/work"`
	cmd := exec.Command("sh", "-c", script, top)
	cmd.Dir = top
	cmd.Env = append(os.Environ(), "PROCESS_TEST_CHILD=daemon")
	if os.Getuid() == 0 { // permissions do not restrict root
		const nobody = 65534
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), " <nil>") {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
}

// publicDir returns a temporary directory in which every user can write.
func publicDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "daemon") // TMPDIR may be private
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestSystemd(t *testing.T) {
	log, logged := testLog(t)
	t.Setenv("NOTIFY_SOCKET", "")
	os.Unsetenv("NOTIFY_SOCKET")
	os.Unsetenv("UPSTART_JOB")
	if s := Supervise(NoSupervisor, log); s != NoSupervisor || logged() != "" {
		t.Errorf("not supervised: %v", s)
	}
	if s := Supervise(AnySupervisor, log); s != NoSupervisor || logged() != "" {
		t.Errorf("without a supervisor: got %v", s)
	}
	if s := Supervise(Systemd, log); s != NoSupervisor || logged() != "# systemd supervision error: NOTIFY_SOCKET not found!\n" {
		t.Errorf("systemd without a socket: %v", s)
	}
	if s := Supervise(Upstart, log); s != NoSupervisor ||
		logged() != "# upstart supervision requested, but UPSTART_JOB not found!\n" {
		t.Errorf("upstart without a job: %v", s)
	}
	dir, err := os.MkdirTemp("", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	sock := filepath.Join(dir, "s")
	t.Setenv("NOTIFY_SOCKET", sock)
	if NotifySystemd("READY=1\n", log) || logged() != "# systemd supervision error: sd_notify: -2\n" {
		t.Error("a socket that does not exist was notified")
	}
	ln, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: sock, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if s := Supervise(AnySupervisor, log); s != Systemd {
		t.Errorf("under systemd: got %v", s)
	}
	want := "- Systemd supervision detected.\n* Supervised by systemd. Please make sure you set appropriate values for " +
		"TimeoutStartSec and TimeoutStopSec in your service unit.\n"
	if text := logged(); text != want {
		t.Errorf("logged\n%swant\n%s", text, want)
	}
	if !NotifySystemd("READY=1\n", log) {
		t.Error("READY=1 was not sent")
	}
	buf := make([]byte, 100)
	for _, want := range []string{"STATUS=Redis is loading...\n", "READY=1\n"} {
		n, err := ln.Read(buf)
		if err != nil || string(buf[:n]) != want {
			t.Errorf("systemd got %q, %v, want %q", buf[:n], err, want)
		}
	}
}

func TestSystemFiles(t *testing.T) {
	n, err := systemFiles.get()
	if err != nil || n == 0 {
		t.Fatalf("limit of open files: %d, %v", n, err)
	}
	if err := systemFiles.set(n); err != nil {
		t.Errorf("setting the limit to itself: %v", err)
	}
}
