package listen

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/tlsconf"
)

// refresh looks now and then whether the files of certificates have changed (tls-auto-reload-interval).
type refresh struct {
	last    time.Time // look
	looking atomic.Bool
}

// RefreshCertificates begins a look at the files if it is time; the cron calls it in the gate. New clients see what has
// changed. If it makes no sense all stays as it was, and the log says so at each look.
func (p *Ports) RefreshCertificates(now time.Time) {
	every := time.Duration(p.Cfg.TlsAutoReloadInterval) * time.Second
	if every == 0 || !p.usesTLS() || now.Sub(p.files.last) < every || p.files.looking.Swap(true) {
		return
	}
	p.files.last = now
	old, o := p.endpoint.Load(), p.tlsOptions()
	go func() { // the disk may take its time
		defer crash.Guard()
		defer p.files.looking.Store(false)
		p.refresh(old, o)
	}()
}

func (p *Ports) refresh(old *tlsconf.Endpoint, o *tlsconf.Options) {
	if old == nil || o.Stamp() == old.Stamp {
		return
	}
	e, err := tlsconf.New(o)
	if err != nil {
		p.Log.Warningf("Certificates have changed and can't be used: %v", err)
		return
	}
	if p.endpoint.CompareAndSwap(old, e) { // or CONFIG SET was faster
		p.Log.Noticef("Certificates have changed and were read anew.")
	}
}
