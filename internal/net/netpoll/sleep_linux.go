package netpoll

import (
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// An event loop sleeps in one of two modes, depending on how often it is woken; see sleepRate.
//
// Under frequent wakeups, the loop uses a raw wait: it keeps its thread and its P (the Go scheduler's processor) and
// waits in a system call that bypasses the scheduler. This is the cheapest mode per request. However, while a P is in
// use, the runtime's sysmon thread wakes up a hundred times per second, which costs 5 ms of CPU per second regardless
// of the load.
//
// Under infrequent wakeups, the loop uses a parked wait: it blocks as an ordinary goroutine, and the runtime's poller
// waits for the epoll set. This costs 30 us more per request, but nothing while the loop is idle.
const (
	// minRawRate is the minimum number of sleeps per second at which the loop uses raw waits. The rate is measured over
	// parkedWindow or rawWindow, depending on the current mode.
	minRawRate   = 250
	parkedWindow = 20 * time.Millisecond
	rawWindow    = 50 * time.Millisecond

	// burstSleeps is the number of sleeps after which the rate is evaluated early, before parkedWindow has elapsed. By
	// then, the parked waits have cost as much CPU time as keeping the P for rawWindow, so switching to raw waits pays
	// off.
	burstSleeps = 16

	// rawWaitMs is the timeout of a raw wait, during which the loop holds its P. A shorter timeout would be expensive:
	// with 1 ms, the server uses 7% more CPU for clients that do not pipeline.
	rawWaitMs = 10

	// yieldEvery is how often a loop that keeps its P yields it to other goroutines. Otherwise the runtime preempts the
	// loop after 10 ms, using signals and two more threads. That costs 10 ms of CPU per second and occasionally delays
	// a client by 3 ms.
	yieldEvery = 5 * time.Millisecond

	// wakeEvery is how often a loop that keeps its P also makes the runtime wake another thread. The runtime relies on
	// one idle thread to wait for the next timer. That thread may have started running the loop, in which case no
	// thread is waiting for timers. Unless a woken thread takes over, time.Sleep in other goroutines does not return
	// while clients keep the loop busy.
	wakeEvery = 50 * time.Millisecond
)

// sleepRate measures how often a loop sleeps.
type sleepRate struct {
	frequent bool
	count    int
	since    time.Duration // start of the measurement, relative to Poll.began
}

// noteSleep counts one sleep and updates p.frequent.
func (p *sleepRate) noteSleep(now time.Duration) {
	p.count++
	elapsed, window := now-p.since, parkedWindow
	if p.frequent {
		window = rawWindow
	}
	if elapsed >= window || (!p.frequent && p.count > burstSleeps) {
		p.frequent = time.Duration(p.count)*time.Second >= minRawRate*elapsed
		p.count, p.since = 0, now
	}
}

// sleep waits for events, at most until Loop.wakeTime, and returns their number.
func (e *epoll) sleep(l *Loop) int {
	now := time.Duration(l.lastTurn.Load())
	e.sleepRate.noteSleep(now)
	rawMs := rawWaitMs
	if l.alarm.ring != nil {
		left := l.alarm.latest.Sub(l.poll.began) - now
		rawMs = int(max(0, min((left+time.Millisecond-1)/time.Millisecond, rawWaitMs)))
	}
	if e.sleepRate.frequent {
		e.parked.end()
		// A goroutine that the loop has woken waits on the loop's P, and another thread takes it only after a sleep.
		if (l.wokeOthers || now-e.lastYield >= yieldEvery) && l.leaveThread() {
			e.lastYield, l.wokeOthers = now, false
			e.timer.stop()
			if now-e.lastThreadWake >= wakeEvery {
				e.lastThreadWake = now
				go noop() // the runtime wakes a thread for a new goroutine
			}
			goyield()
			e.timer.start()
		}
		return e.rawWait(l, rawMs)
	}
	// Fall back to a raw wait if the process is out of descriptors, or if the loop must stay on its OS thread (see
	// Options.LeaveThread). A parked goroutine may wake up on a different thread.
	if e.parked.begin(e, l) != nil || !l.leaveThread() {
		return e.rawWait(l, rawMs)
	}
	e.timer.stop()
	n := e.parked.wait(l)
	e.timer.start()
	return n
}

// goyield is runtime.goyield, which lets the other goroutines of this P run. Unlike runtime.Gosched, it does not wake
// another thread. The function is unexported, but the runtime allows other packages to call it through linkname.
//
//go:linkname goyield runtime.goyield
func goyield()

func noop() {}

// rawWait calls epoll_pwait without notifying the scheduler. It treats EINTR as a timeout.
func (e *epoll) rawWait(l *Loop, ms int) int {
	l.count.Waits++
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(e.fd),
		uintptr(unsafe.Pointer(&e.events[0])), eventsPerWait, uintptr(ms), 0, 0)
	switch errno {
	case 0:
		return int(n)
	case syscall.EINTR:
		return 0
	}
	panic("BUG: netpoll: epoll_wait: " + errno.Error())
}

// parked implements the parked wait. It registers a duplicate of a loop's epoll descriptor with the runtime's poller.
// While the duplicate is registered, every event wakes a runtime thread, so it is registered only while wakeups are
// infrequent.
type parked struct {
	file      *os.File // nil if not registered
	conn      syscall.RawConn
	deadline  time.Time
	poll      func(fd uintptr) bool // polls the epoll set and reports whether it has events
	numEvents int                   // number of events from the last poll
}

// begin registers the epoll descriptor with the runtime's poller, unless it is already registered.
func (p *parked) begin(e *epoll, l *Loop) error {
	if p.file != nil {
		return nil
	}
	fd, err := unix.FcntlInt(uintptr(e.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	_ = unix.SetNonblock(fd, true) // makes os.NewFile register it with the poller
	file := os.NewFile(uintptr(fd), "epoll")
	// SetReadDeadline fails if the poller rejected the file, in which case waits would return immediately.
	if err = file.SetReadDeadline(time.Time{}); err == nil {
		p.conn, err = file.SyscallConn()
	}
	if err != nil {
		_ = file.Close() // the first error is the one to report
		return err
	}
	p.file, p.deadline = file, time.Time{}
	p.poll = func(uintptr) bool {
		p.numEvents = e.rawWait(l, 0)
		return p.numEvents > 0
	}
	return nil
}

func (p *parked) end() {
	if p.file != nil {
		_ = p.file.Close() // an epoll descriptor holds no data
		*p = parked{}
	}
}

// wait parks the goroutine until there are events or Loop.wakeTime has come, and returns the number of events.
func (p *parked) wait(l *Loop) int {
	deadline := l.wakeTime()
	if l.needsNoTick() {
		deadline = time.Time{}
	}
	if deadline != p.deadline { // setting a deadline wakes another thread, so do it only on a change
		p.deadline = deadline
		_ = p.file.SetReadDeadline(deadline)
	}
	p.numEvents = 0
	_ = p.conn.Read(p.poll) // an error means that the deadline has passed
	return p.numEvents
}

// threadTimer measures the CPU time of a loop. While awake, the loop is locked to a thread and uses that thread's CPU
// clock. After a sleep it may run on a different thread.
type threadTimer struct {
	mu     sync.Mutex
	thread int // thread ID, or 0 while the loop sleeps
	// While thread is 0, base is the loop's total CPU time. Otherwise, the total is base plus the CPU clock of that
	// thread.
	base time.Duration
}

func (t *threadTimer) start() {
	runtime.LockOSThread()
	thread, _, _ := syscall.RawSyscall(unix.SYS_GETTID, 0, 0, 0)
	t.mu.Lock()
	if t.thread != 0 { // the loop has been taken over
		t.base += threadTime(t.thread)
	}
	t.thread = int(thread)
	t.base -= threadTime(t.thread)
	t.mu.Unlock()
}

func (t *threadTimer) stop() {
	t.mu.Lock()
	t.base += threadTime(t.thread)
	t.thread = 0
	t.mu.Unlock()
	runtime.UnlockOSThread()
}

// used returns the CPU time so far. It is safe to call from any goroutine.
func (t *threadTimer) used() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.thread == 0 {
		return t.base
	}
	return t.base + threadTime(t.thread)
}

// threadClock holds the low bits of a thread's CPU clock ID: CPUCLOCK_PERTHREAD_MASK | CPUCLOCK_SCHED.
const threadClock = 4 | 2

// threadTime returns a thread's CPU time. It uses a raw system call, because a normal one wakes a runtime thread.
func threadTime(thread int) time.Duration {
	var t unix.Timespec
	_, _, _ = syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(^thread<<3|threadClock),
		uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
