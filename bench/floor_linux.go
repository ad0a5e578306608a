package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// The floor is a minimal server: one epoll loop that reads requests, counts the commands and writes +OK for each. Its
// CPU time is the kernel cost that no server can avoid. The floor/ rows show each server's overhead above that cost.

// floorArg is the argument that runs this program as the floor server. The floor needs its own process so that its CPU
// time can be read separately.
const floorArg = "serve-floor"

// serveFloor prints its port and serves clients until the process is killed.
func serveFloor() error {
	runtime.LockOSThread()
	listener, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	if err := unix.Bind(listener, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return err
	}
	if err := unix.Listen(listener, 512); err != nil {
		return err
	}
	addr, err := unix.Getsockname(listener)
	if err != nil {
		return err
	}
	set, err := unix.EpollCreate1(0)
	if err != nil {
		return err
	}
	watch := func(fd int) error {
		return unix.EpollCtl(set, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
	}
	if err := watch(listener); err != nil {
		return err
	}
	fmt.Println(addr.(*unix.SockaddrInet4).Port)
	events := make([]unix.EpollEvent, 128)
	in := make([]byte, 64<<10)
	out := bytes.Repeat([]byte("+OK\r\n"), 64<<10)
	for {
		n, err := unix.EpollWait(set, events, -1)
		if err != nil && err != unix.EINTR {
			return err
		}
		for _, e := range events[:max(n, 0)] {
			if int(e.Fd) != listener {
				answer(uintptr(e.Fd), in, out)
				continue
			}
			fd, _, err := unix.Accept(listener)
			if err == nil {
				err = watch(fd)
			}
			if err != nil {
				return err
			}
		}
	}
}

// answer reads from fd once and writes +OK for each command that starts in the data. It finds the commands by counting
// '*' bytes, which occur nowhere else in the benchmark's requests. It uses raw system calls to bypass the Go scheduler.
func answer(fd uintptr, in, out []byte) {
	n, _, err := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&in[0])), uintptr(len(in)))
	if err != 0 || n == 0 {
		unix.Close(int(fd))
		return
	}
	if commands := bytes.Count(in[:n], []byte("*")); commands > 0 {
		unix.RawSyscall(unix.SYS_WRITE, fd, uintptr(unsafe.Pointer(&out[0])), uintptr(5*commands))
	}
}

// startFloor starts the floor server on the same core as the servers under test.
func startFloor() (cmd *exec.Cmd, port string, err error) {
	path, err := os.Executable()
	if err != nil {
		return nil, "", err
	}
	cmd = exec.Command(path, floorArg)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, "", err
	}
	if err := startOn(serverCPU, cmd); err != nil {
		return nil, "", err
	}
	port, err = bufio.NewReader(out).ReadString('\n')
	return cmd, strings.TrimSpace(port), err
}

// measureFloor writes the table of the overhead of GET and SET above the floor, over TCP.
func measureFloor(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	var rows string
	for _, command := range []string{"get", "set"} {
		for _, pipeline := range []int{1, 16, 64} {
			name := fmt.Sprintf("floor/%s/P%d", strings.ToUpper(command), pipeline)
			if !s.wants(name) {
				continue
			}
			l := load{args: []string{"-t", command}, pipeline: pipeline, conns: 50, serverCPUs: serverCPU}
			l.n = runLength(benchmark{}, pipeline, s.quick)
			row, err := l.aboveFloor(name, s.rounds, pair)
			if err != nil {
				return err
			}
			progress("%s", row)
			rows += row + "\n"
		}
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Overhead above the kernel cost\n\n"+
			"CPU time per command in microseconds, over TCP, with 50 clients and one core for the server. "+
			"Medians of %d rounds. The floor is a minimal server that only reads requests, counts the "+
			"commands and writes `+OK`. It shows the kernel cost that no server can avoid.\n\n"+
			"| row | floor us | ours us | **ours / floor** | baseline us | baseline / floor |\n"+
			"|---|--:|--:|--:|--:|--:|\n%s",
			s.rounds, rows)
	}
	return nil
}

// aboveFloor runs the load against the floor and both servers, and returns the report row.
func (l load) aboveFloor(name string, rounds int, pair [2]oracle.Binary) (row string, err error) {
	floor, port, err := startFloor()
	if err != nil {
		return "", err
	}
	defer func() {
		_ = floor.Process.Kill()
		_ = floor.Wait()
	}()
	var servers [2]*server
	defer func() { stopAll(servers[:]) }()
	for i, bin := range pair {
		if servers[i], err = startTCP(bin, serverCPU, "--io-threads", "1"); err != nil {
			return "", err
		}
		fill := load{args: []string{"-t", "set"}, n: 3 * keySpace, pipeline: 64, conns: 20, serverCPUs: serverCPU}
		if _, err := fill.drive(servers[i]); err != nil {
			return "", err
		}
	}
	var cpu, ratio [3][]float64
	for range rounds {
		var round [3]sample
		if round[0], err = l.driveProcess(floor.Process.Pid, "-p", port); err != nil {
			return "", fmt.Errorf("the floor: %w", err)
		}
		for i, srv := range servers {
			if round[i+1], err = l.drive(srv); err != nil {
				return "", err
			}
		}
		for i, r := range round {
			cpu[i], ratio[i] = append(cpu[i], r.cpu), append(ratio[i], r.cpu/round[0].cpu)
		}
	}
	return fmt.Sprintf("| %s | %.3f | %.3f | **%.2f** | %.3f | %.2f |", name, median(cpu[0]), median(cpu[1]),
		median(ratio[1]), median(cpu[2]), median(ratio[2])), nil
}
