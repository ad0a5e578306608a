package process

import (
	"errors"
	"net"
	"os"
	"syscall"

	"vermilion/internal/base/logfile"
)

// A Supervisor is a service manager that starts the process and waits for a readiness notification.
type Supervisor int

// The supervisors.
const (
	NoSupervisor Supervisor = iota
	AnySupervisor
	Systemd
	Upstart
)

// Supervise notifies the given supervisor that the server is starting. With AnySupervisor, it detects the supervisor
// from the environment. It returns the supervisor in use, or NoSupervisor if the requested one is not present. A
// supervised process must not daemonize.
func Supervise(supervisor Supervisor, log *logfile.Logger) Supervisor {
	if supervisor == AnySupervisor {
		switch {
		case isSet("UPSTART_JOB"):
			log.Verbosef("Upstart supervision detected.")
			supervisor = Upstart
		case isSet("NOTIFY_SOCKET"):
			log.Verbosef("Systemd supervision detected.")
			supervisor = Systemd
		}
	}
	switch supervisor {
	case Upstart:
		if !isSet("UPSTART_JOB") {
			log.Warningf("upstart supervision requested, but UPSTART_JOB not found!")
			return NoSupervisor
		}
		log.Noticef("supervised by upstart, will stop to signal readiness.")
		StopSelf()
		_ = os.Unsetenv("UPSTART_JOB") // fails only for an invalid name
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
	// Package net treats a name that starts with @ as an abstract socket address.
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

// errno returns the system error number of err, or 0 if it has none.
func errno(err error) int {
	var code syscall.Errno
	errors.As(err, &code)
	return int(code)
}
