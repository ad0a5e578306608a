package archive

import (
	"context"
	"slices"
	"time"
)

const (
	// verificationFile has the last verification, so that restarts neither repeat nor postpone it.
	verificationFile = "verification"
	// firstVerification is how long a run waits at most before it verifies for the first time.
	firstVerification = 10 * time.Minute
	// verificationRetry is how long it waits at most after a failure.
	verificationRetry = time.Hour
)

// A verification is the outcome of Options.Verify.
type verification struct {
	Time     time.Time
	Failed   bool
	Restored bool
}

// verifyRegularly calls a.Verify on its schedule, until ctx is canceled.
func (a *Archiver) verifyRegularly(ctx context.Context) {
	var last verification
	if a.spool.load(verificationFile, &last) {
		a.verified.Store(new(last))
	}
	for sleep(ctx, min(a.VerifyInterval, firstVerification)) {
		interval := a.VerifyInterval
		if last.Failed {
			interval = min(interval, verificationRetry)
		}
		awaitsBase := func(s *shard) bool { return s.storedPosition().ID == "" && s.baseRead.Load() > 0 }
		if time.Since(last.Time).Abs() < interval || slices.ContainsFunc(a.allShards(), awaitsBase) {
			continue
		}
		restored, err := a.Verify(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			a.Log.Info("verified the backup", "restored", restored)
		case last.Failed:
			a.Log.Error("the verification has failed again", "error", err.Error())
		default:
			a.Log.Error("the verification has failed; a new base will follow", "error", err.Error())
			for _, s := range a.allShards() {
				s.requestBase(time.Now())
			}
		}
		last = verification{Time: time.Now(), Failed: err != nil, Restored: restored}
		a.verified.Store(new(last))
		if err := a.spool.save(verificationFile, last); err != nil {
			a.Log.Warn("cannot record the verification", "error", err.Error())
		}
	}
}
