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

// A loop sleeps in one of two ways, and pace chooses between them.
//
// Where it sleeps often it keeps its thread and its P, and waits by a raw system call that the runtime does not know
// of. Nothing costs less for a request. But while a P is in use, a thread of the runtime (sysmon) looks after it a
// hundred times a second. That takes 5 ms of processor time in a second, however few requests there are.
//
// Where it sleeps seldom the runtime's own poller waits for the epoll set, and the loop is a goroutine that waits for
// it. That costs 30 us more for a request, and nothing while there is none.
const (
	often       = 250 // times a second
	oftenAfter  = 20 * time.Millisecond
	seldomAfter = 50 * time.Millisecond

	// burst is after how many sleeps a loop does not wait for the end of oftenAfter. So many have cost as much through
	// the runtime's poller as it costs to keep the P for seldomAfter.
	burst = 16

	// rawWaitMs is how long a raw wait may hold the loop's P; 1 costs 7 % more CPU at pipeline 1, the price of short
	// timers.
	rawWaitMs = 10

	// yieldEvery is how often a loop that keeps its P lets other goroutines run there, whether there are any or not.
	// When one goroutine has had a P for 10 ms, the runtime takes the P from it, with signals and the help of two more
	// threads: 10 ms of processor time in a second, and now and then a client that waits 3 ms.
	yieldEvery = 5 * time.Millisecond

	// wakeEvery is how often such a loop also has the runtime wake a thread. The runtime relies on one idle thread that
	// waits for the next timer, and that may be the thread that a loop has taken and now keeps. Without another, no
	// goroutine would wake up from a time.Sleep while clients keep the loop busy.
	wakeEvery = 50 * time.Millisecond
)

// pace counts how often a loop sleeps.
type pace struct {
	often bool
	count int
	since time.Duration // of Poll.began
}

// sleeps is told of each time.
func (p *pace) sleeps(now time.Duration) {
	p.count++
	passed, least := now-p.since, oftenAfter
	if p.often {
		least = seldomAfter
	}
	if passed >= least || !p.often && p.count > burst {
		p.often = time.Duration(p.count)*time.Second >= often*passed
		p.count, p.since = 0, now
	}
}

// sleep waits until something is reported, or the next tick is due, and returns the number of events.
func (e *epoll) sleep(l *Loop) int {
	now := time.Duration(l.turned.Load())
	e.pace.sleeps(now)
	if e.pace.often {
		e.parked.end()
		if now-e.yielded >= yieldEvery && l.leaveThread() {
			e.yielded = now
			e.timer.stop()
			if now-e.woken >= wakeEvery {
				e.woken = now
				go nothing() // the runtime wakes a thread for a new goroutine
			}
			goyield()
			e.timer.start()
		}
		return e.rawWait(l, rawWaitMs)
	}
	if e.parked.begin(e, l) != nil || !l.leaveThread() { // no descriptor is left, or a script is in the middle
		return e.rawWait(l, rawWaitMs)
	}
	e.timer.stop()
	n := e.parked.wait(l)
	e.timer.start()
	return n
}

// goyield is the runtime's: it lets the other goroutines of this P run. Unlike runtime.Gosched it wakes no thread for
// that. The runtime keeps it for packages that declare it like this.
//
//go:linkname goyield runtime.goyield
func goyield()

func nothing() {}

// rawWait waits without telling the scheduler. A signal ends it like a timeout.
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

// parked is a loop's epoll set as the runtime's poller knows it, under a descriptor of its own. Each event would wake a
// thread there, so it exists only while the loop sleeps seldom.
type parked struct {
	file     *os.File // nil: it does not exist
	conn     syscall.RawConn
	deadline time.Time
	look     func(fd uintptr) bool // asks the set for events, and says whether there are any
	found    int                   // by look
}

func (p *parked) begin(e *epoll, l *Loop) error {
	if p.file != nil {
		return nil
	}
	fd, err := unix.FcntlInt(uintptr(e.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	_ = unix.SetNonblock(fd, true) // tells os.NewFile that the poller can wait for it
	file := os.NewFile(uintptr(fd), "epoll")
	if err = file.SetReadDeadline(time.Time{}); err == nil { // else the poller can't, and a wait would end at once
		p.conn, err = file.SyscallConn()
	}
	if err != nil {
		file.Close()
		return err
	}
	p.file, p.deadline = file, time.Time{}
	p.look = func(uintptr) bool {
		p.found = e.rawWait(l, 0)
		return p.found > 0
	}
	return nil
}

func (p *parked) end() {
	if p.file != nil {
		p.file.Close()
		*p = parked{}
	}
}

func (p *parked) wait(l *Loop) int {
	deadline := l.nextTick
	if l.needsNoTick() {
		deadline = time.Time{}
	}
	if deadline != p.deadline { // to set it wakes another thread
		p.deadline = deadline
		_ = p.file.SetReadDeadline(deadline)
	}
	p.found = 0
	_ = p.conn.Read(p.look) // an error is the end of the deadline
	return p.found
}

// threadTimer counts the processor time of a loop. While the loop is awake it has a thread to itself, whose time is the
// loop's; after a sleep that may be another one.
type threadTimer struct {
	mu     sync.Mutex
	thread int           // 0: the loop sleeps
	before time.Duration // the loop's time when it got the thread, less that of the thread; without one, the loop's
}

func (t *threadTimer) start() {
	runtime.LockOSThread()
	thread, _, _ := syscall.RawSyscall(unix.SYS_GETTID, 0, 0, 0)
	t.mu.Lock()
	t.thread = int(thread)
	t.before -= threadTime(t.thread)
	t.mu.Unlock()
}

func (t *threadTimer) stop() {
	t.mu.Lock()
	t.before += threadTime(t.thread)
	t.thread = 0
	t.mu.Unlock()
	runtime.UnlockOSThread()
}

// used is the time until now. Any goroutine may ask.
func (t *threadTimer) used() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.thread == 0 {
		return t.before
	}
	return t.before + threadTime(t.thread)
}

// threadClock makes the number of a thread's clock from that of the thread: its CPU time, as the scheduler counts it.
const threadClock = 4 | 2

// threadTime asks by a raw system call: an ordinary one wakes a thread of the runtime.
func threadTime(thread int) time.Duration {
	var t unix.Timespec
	syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(^thread<<3|threadClock), uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
