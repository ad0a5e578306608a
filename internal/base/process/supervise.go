package process

import (
	"errors"
	"net"
	"os"
	"syscall"

	"vermilion/internal/base/logfile"
)

// A Supervisor is what started the process and waits to hear that it is ready.
type Supervisor int

// The supervisors.
const (
	NoSupervisor Supervisor = iota
	AnySupervisor
	Systemd
	Upstart
)

// Supervise finds out which supervisor there is - AnySupervisor looks at the environment - and tells it that
// the server is starting. The answer is NoSupervisor if there is none, or not the one asked for. A supervised
// process must not daemonize.
func Supervise(want Supervisor, log *logfile.Logger) Supervisor {
	if want == AnySupervisor {
		switch {
		case isSet("UPSTART_JOB"):
			log.Verbosef("Upstart supervision detected.")
			want = Upstart
		case isSet("NOTIFY_SOCKET"):
			log.Verbosef("Systemd supervision detected.")
			want = Systemd
		}
	}
	switch want {
	case Upstart:
		if !isSet("UPSTART_JOB") {
			log.Warningf("upstart supervision requested, but UPSTART_JOB not found!")
			return NoSupervisor
		}
		log.Noticef("supervised by upstart, will stop to signal readiness.")
		StopSelf()
		os.Unsetenv("UPSTART_JOB")
		return Upstart
	case Systemd:
		if !NotifySystemd("STATUS=Redis is loading...\n", log) {
			return NoSupervisor
		}
		log.Noticef("Supervised by systemd. Please make sure you set appropriate values for TimeoutStartSec and " +
			"TimeoutStopSec in your service unit.")
		return Systemd
	}
	return NoSupervisor
}

// NotifySystemd sends a message like "READY=1\n" to systemd, and reports whether that worked. Failures are
// logged as Redis does.
func NotifySystemd(message string, log *logfile.Logger) bool {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		log.Warningf("systemd supervision error: NOTIFY_SOCKET not found!")
		return false
	}
	// A name that starts with @ is in Linux's abstract name space; package net knows that.
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err == nil {
		_, err = conn.Write([]byte(message))
		conn.Close()
	}
	if err != nil {
		log.Warningf("systemd supervision error: sd_notify: %d", -errno(err))
		return false
	}
	return true
}

func isSet(name string) bool {
	_, ok := os.LookupEnv(name)
	return ok
}

// errno is the system's number of an error; 0 if it is none of the system's.
func errno(err error) int {
	var no syscall.Errno
	errors.As(err, &no)
	return int(no)
}
