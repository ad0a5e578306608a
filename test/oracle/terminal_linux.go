package oracle

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// promptTimeout is how long a program may take to show its prompt again. Only a failing test reaches it.
const promptTimeout = time.Minute

// ReadUntil reads from the terminal and appends to transcript until the new output ends with suffix.
func ReadUntil(terminal *os.File, transcript *strings.Builder, suffix string) error {
	if err := terminal.SetReadDeadline(time.Now().Add(promptTimeout)); err != nil {
		return err
	}
	var buf [4096]byte
	for start := transcript.Len(); !strings.HasSuffix(transcript.String()[start:], suffix); {
		n, err := terminal.Read(buf[:])
		transcript.Write(buf[:n])
		if err != nil {
			return err
		}
	}
	return nil
}

// OpenTerminal creates a pseudoterminal. It returns the master side for the test and the slave side for the program.
func OpenTerminal(t testing.TB) (master, slave *os.File) {
	t.Helper()
	// Read deadlines require a non-blocking descriptor, so open the terminal with unix.Open instead of os.OpenFile.
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	master = os.NewFile(uintptr(fd), "/dev/ptmx")
	t.Cleanup(func() { _ = master.Close() })
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	return master, slave
}
