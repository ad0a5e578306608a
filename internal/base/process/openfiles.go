package process

import (
	"errors"

	"vermilion/internal/base/logfile"
)

// reservedFiles are the file descriptors that a server needs beside its clients'.
const reservedFiles = 32

// ErrOpenFiles says that the limit of open files leaves no room for even one client. The reason is logged;
// redis-server exits with status 1.
var ErrOpenFiles = errors.New("the limit of open files is too low")

// AllowClients raises the limit of open files so that maxclients clients fit, and returns how many do:
// maxclients, or fewer if the system refuses. What happened is logged as Redis does. On Windows, which has
// no such limit, all fit.
func AllowClients(maxclients int, log *logfile.Logger) (int, error) {
	return allowClients(maxclients, log, systemFiles)
}

// fileLimit is the soft limit of open files.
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

// raise sets the highest limit up to want that the system allows, trying in steps of 16, and returns it with
// the error that stopped it from being higher.
func (f fileLimit) raise(old, want uint64) (best uint64, err error) {
	const step = 16
	for best = want; best > old; best -= step {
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
