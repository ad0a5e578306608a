package journal

import (
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// mountDisk returns the path of an empty tmpfs or ext4 of a size such as "64m".
func mountDisk(t *testing.T, kind, size string) string {
	t.Helper()
	dir := t.TempDir()
	args := []string{"-t", "tmpfs", "-o", "size=" + size, "tmpfs", dir}
	if kind == "ext4" {
		image := filepath.Join(t.TempDir(), "image")
		run(t, "mkfs.ext4", "-q", image, size)
		args = []string{"-o", "loop", image, dir}
	}
	if output, err := exec.Command(oracletest.Program(t, "mount"), args...).CombinedOutput(); err != nil {
		t.Skipf("no disk can be made here: %s", output)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if output, err := exec.Command(oracletest.Program(t, program), args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, output)
	}
}

// launch starts a process that the test may kill.
func launch(t *testing.T, bin oracle.Binary, dir string, args ...string) *oracle.Server {
	t.Helper()
	s, err := oracle.Launch(bin, dir, oracle.Options{TCP: true, Args: args})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	return s
}

func TestKilledProcessLosesNothing(t *testing.T) {
	for _, kind := range []string{"ext4", "tmpfs"} {
		t.Run(kind, func(t *testing.T) {
			bin, dir := oracle.Ours(t), mountDisk(t, kind, "256m")
			rng, h := rand.New(rand.NewPCG(campaign.Seed(t), 0)), &history{acked: map[int]write{}}
			for kills := campaign.Size(t, 300); ; kills-- {
				s := launch(t, bin, dir, "--io-threads", "2", "--auto-aof-rewrite-min-size", "16mb")
				if h.check(t, s.Client(t), time.Now()); kills == 0 {
					break
				}
				var clients sync.WaitGroup
				writer := func(c *oracle.Client, rng *rand.Rand) { h.write(t, c, rng) }
				for _, client := range []func(*oracle.Client, *rand.Rand){writer, writer, writer, writeLarge} {
					c, rng := s.Client(t), rand.New(rand.NewPCG(rng.Uint64(), 0))
					clients.Go(func() { client(c, rng) })
				}
				go save(s.Client(t), rand.New(rand.NewPCG(rng.Uint64(), 0))) // it may sleep on for seconds
				time.Sleep(time.Duration(rng.Int64N(int64(300 * time.Millisecond))))
				s.Kill()
				clients.Wait()
			}
		})
	}
}

// writeLarge takes the ring through its laps, and sometimes overflows it, until the connection breaks.
func writeLarge(c *oracle.Client, rng *rand.Rand) {
	defer c.Close()
	text := strings.Repeat("x", 4<<20)
	for err := error(nil); err == nil; time.Sleep(5 * time.Millisecond) {
		if rng.IntN(10) == 0 {
			_, err = c.Do("EVAL", setMany, "0", "x")
		} else {
			_, err = c.Do("SET", "large", text[:rng.IntN(len(text)>>rng.IntN(8))])
		}
	}
}

// The kernel protects the pages of the ring when it freezes the file system, so the next store waits.
func TestProcessServesWhileItsDiskIsFrozen(t *testing.T) {
	bin, dir := oracle.Ours(t), mountDisk(t, "ext4", "64m")
	s := launch(t, bin, dir, "--io-threads", "1")
	writer, reader := s.Client(t), s.Client(t)
	writer.Must(t, "SET", "a", "1")
	writer.Must(t, "SET", "filler", strings.Repeat("x", 3<<20)) // skips the ring, so the next store is on an unused page
	run(t, "fsfreeze", "--freeze", dir)
	thaw := sync.OnceFunc(func() { run(t, "fsfreeze", "--unfreeze", dir) })
	defer thaw()
	const script = "return redis.call('INCR', redis.call('KEYS', 'a')[1])" // runs on a coroutine of the loop's thread
	oracle.Want(t, writer, "2", "EVAL", script, "0")
	oracle.Want(t, reader, "OK", "MEMORY", "PURGE") // a garbage collection must not wait for the store
	oracle.Want(t, reader, "2", "GET", "a")
	oracle.Want(t, writer, "3", "EVAL", script, "0")
	oracle.WantPart(t, reader, "journal_active:0", "INFO")
	thaw()
	oracle.AwaitPart(t, reader, "journal_active:1", "INFO")
	oracle.Want(t, writer, "4", "EVAL", script, "0")
	s.Kill()
	oracle.Want(t, launch(t, bin, dir).Client(t), "4", "GET", "a")
}

func TestProcessSurvivesAFullDisk(t *testing.T) {
	for _, kind := range []string{"ext4", "tmpfs"} {
		t.Run(kind, func(t *testing.T) {
			bin, dir := oracle.Ours(t), mountDisk(t, kind, "32m")
			s := launch(t, bin, dir)
			c := s.Client(t)
			for range 400 {
				c.Must(t, "SET", "filler", strings.Repeat("x", 100<<10))
			}
			oracle.Eventually(t, "the journal stops", func() bool { return strings.Contains(s.Log.String(), "No space") })
			c.Must(t, "SAVE")
			oracle.AwaitPart(t, c, "journal_active:1", "INFO")
			c.Must(t, "SET", "a", "1")
			s.Kill()
			oracle.Want(t, launch(t, bin, dir).Client(t), "1", "GET", "a")
		})
	}
}

// A store into a truncated file raises SIGBUS, as one does that finds a copy-on-write file system full.
func TestProcessSurvivesTheLossOfItsRing(t *testing.T) {
	bin, dir := oracle.Ours(t), t.TempDir()
	s := launch(t, bin, dir)
	c := s.Client(t)
	c.Must(t, "SET", "filler", strings.Repeat("x", 3<<20)) // too long for the ring, so the part has all afterwards
	if err := syscall.Truncate(filepath.Join(dir, "dump.rdb.journal.1.ring"), 0); err != nil {
		t.Fatal(err)
	}
	c.Must(t, "SET", "a", "1")
	s.Kill()
	oracle.Want(t, launch(t, bin, dir).Client(t), "1", "GET", "a")
}
