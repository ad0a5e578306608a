package process

import (
	"errors"

	"vermilion/internal/base/logfile"
)

// reservedFiles is the number of file descriptors that the server needs in addition to those of its clients.
const reservedFiles = 32

// ErrOpenFiles reports that the open file limit is too low for even one client. The details are logged, and
// redis-server exits with status 1.
var ErrOpenFiles = errors.New("the limit of open files is too low")

// AllowClients raises the open file limit to accommodate maxclients clients, and logs the outcome as Redis does. It
// returns the number of clients that fit, which is less than maxclients if the limit cannot be raised enough. Windows
// has no such limit.
func AllowClients(maxclients int, log *logfile.Logger) (int, error) {
	return allowClients(maxclients, log, systemFiles)
}

// fileLimit gets and sets the soft limit on open files.
type fileLimit struct {
	get func() (uint64, error)
	set func(uint64) error
}

func allowClients(maxclients int, log *logfile.Logger, files fileLimit) (int, error) {
	want := uint64(maxclients) + reservedFiles
	old, err := files.get()
	if err != nil {
		log.Warningf("Unable to obtain the current NOFILE limit (%s), assuming 1024 and setting the max clients "+
			"configuration accordingly.", logfile.Strerror(err))
		return 1024 - reservedFiles, nil
	}
	if old >= want {
		return maxclients, nil
	}
	best, err := files.raise(old, want)
	if best == want {
		log.Noticef("Increased maximum number of open files to %d (it was originally set to %d).", want, old)
		return maxclients, nil
	}
	if best <= reservedFiles {
		log.Warningf("Your current 'ulimit -n' of %d is not enough for the server to start. Please increase your "+
			"open file limit to at least %d. Exiting.", old, want)
		return 0, ErrOpenFiles
	}
	fit := int(best - reservedFiles)
	log.Warningf("You requested maxclients of %d requiring at least %d max file descriptors.", maxclients, want)
	log.Warningf("Server can't set maximum open files to %d because of OS error: %s.", want, logfile.Strerror(err))
	log.Warningf("Current maximum open files is %d. maxclients has been reduced to %d to compensate for low ulimit. "+
		"If you need higher maxclients increase 'ulimit -n'.", best, fit)
	return fit, nil
}

// raise sets the limit to target or, failing that, lowers target in steps of 16 until the system accepts it. It returns
// the resulting limit and the error from the last failed attempt.
func (f fileLimit) raise(old, target uint64) (best uint64, err error) {
	const step = 16
	for best = target; best > old; best -= step {
		e := f.set(best)
		if e == nil {
			return best, err
		}
		err = e
		if best < step {
			break
		}
	}
	return old, err
}
