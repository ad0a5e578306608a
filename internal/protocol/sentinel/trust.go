package sentinel

// A Sentinel logs in at every address that it learns. Many run without a password of their own, so that applications
// can look up the master, and yet store that of the servers. A stranger, a client on another machine that has given no
// password, must therefore not be able to name the addresses at which a stored password is used.

// ErrStranger is the reply to a command with which a stranger could obtain a stored password.
const ErrStranger = "NOPERM This Sentinel stores a password, so it accepts this command only from its own machine, " +
	"or from a user with a password"

// peerLogin returns the credentials for other Sentinels.
func (s *Sentinel) peerLogin() (user, password string) {
	if s.settings.password.Value == "" {
		return "", s.Password
	}
	return s.settings.user, s.settings.password.Value
}

func (s *Sentinel) hasPeerPassword() bool {
	_, password := s.peerLogin()
	return password != ""
}

// StoresPassword reports whether the Sentinel logs in anywhere.
func (s *Sentinel) StoresPassword() bool {
	for _, m := range s.masters {
		if m.password.Value != "" {
			return true
		}
	}
	return s.hasPeerPassword()
}

// guardingPeerPassword refuses a command to strangers if there is a password for other Sentinels. SENTINEL CONFIG shows
// that password, and the server named in SENTINEL MONITOR can name Sentinels.
func guardingPeerPassword(command Command) Command {
	return func(s *Sentinel, c *Call) {
		if c.Stranger && s.hasPeerPassword() {
			c.Error(ErrStranger)
			return
		}
		command(s, c)
	}
}

// applyUntrustedHello is applyHello for a hello that a stranger may have written. The hello is ignored if it would make
// this Sentinel log in at a new address. Real Sentinels also publish theirs on the master and its replicas.
func (s *Sentinel) applyUntrustedHello(h hello) (sender *instance) {
	m := s.masterNamed(h.master)
	if m == nil {
		return nil
	}
	if s.hasPeerPassword() {
		if o := findByName(m.sentinels, h.id); o == nil || !s.isKnownAs(o, &h.host, h.port) {
			return nil
		}
	}
	if m.password.Value != "" || s.hasPeerPassword() {
		isKnown := s.isKnownAs(&m.instance, &h.masterHost, h.masterPort)
		for _, r := range m.replicas {
			isKnown = isKnown || s.isKnownAs(r, &h.masterHost, h.masterPort)
		}
		if !isKnown {
			return nil
		}
	}
	return s.applyHello(h)
}

// isKnownAs reports whether an instance is at the given address. If so, it replaces host with the instance's own,
// because a stranger's host name may resolve to another address later.
func (s *Sentinel) isKnownAs(i *instance, host *string, port int) bool {
	if !s.matchesAddr(i.addr, *host, port) {
		return false
	}
	*host = i.addr.Host
	return true
}
