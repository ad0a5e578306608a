package pod

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/words"
	"vermilion/internal/tools/cmdline"
)

// sentinel keeps a Sentinel.
type sentinel struct {
	*pod
	forwarder forwarder
}

// sentinelState is the part of a Sentinel's file that outlasts a restart. All else follows from the options, so that
// the Sentinel forgets old settings and pods that no longer exist.
type sentinelState struct {
	master                                 string
	currentEpoch, configEpoch, leaderEpoch int
}

func parseSentinelState(file string) (s sentinelState) {
	for line := range strings.Lines(file) {
		w, _ := words.Strings(line)
		if len(w) < 3 || w[0] != "sentinel" {
			continue
		}
		switch last := number(w[len(w)-1]); {
		case w[1] == "monitor" && len(w) == 6:
			s.master = net.JoinHostPort(w[3], w[4])
		case w[1] == "current-epoch":
			s.currentEpoch = last
		case w[1] == "config-epoch":
			s.configEpoch = last
		case w[1] == "leader-epoch":
			s.leaderEpoch = last
		}
	}
	return s
}

func (s *sentinel) prepare(args []string) ([]string, error) {
	settings, err := s.readExpanded(args[0])
	if err != nil {
		return nil, err
	}
	path := filepath.Join(s.dir, "sentinel.conf")
	old, err := os.ReadFile(path)
	if err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	state := parseSentinelState(string(old))
	opinions := s.askSentinels()
	if len(opinions) > 0 && (state.master == "" || opinions[0].epoch > state.configEpoch) {
		state.master, state.configEpoch = opinions[0].master, opinions[0].epoch
	}
	if state.master == "" {
		state.master = findMaster(s.servers, askAll(s.servers, s.replicationInfo))
	}
	if err := replaceFile(path, string(settings)+"\n"+s.directives(state)); err != nil {
		return nil, err
	}
	return slices.Concat([]string{path, "--sentinel"}, args[1:]), nil
}

// findMaster returns the server that is the master, or else the one that a replica follows, or else the first.
func findMaster(servers []string, infos []fields) string {
	master := servers[0]
	for i, info := range infos {
		switch info["role"] {
		case "master":
			return servers[i]
		case "slave":
			master = net.JoinHostPort(info["master_host"], info["master_port"])
			if info["master_port"] == "0" { // a master that is handing over
				master = servers[i]
			}
		}
	}
	return master
}

// directives returns the generated part of the Sentinel's file. It lists all pods, because a Sentinel cannot discover
// them while the master is down.
func (s *sentinel) directives(state sentinelState) string {
	var text []byte
	line := func(directive string, args ...string) {
		text = append(text, directive...)
		for _, arg := range args {
			text = words.AppendQuoted(append(text, ' '), arg)
		}
		text = append(text, '\n')
	}
	if password := os.Getenv("REDISCLI_AUTH"); password != "" {
		line("requirepass", password)
	}
	line("user", nodeUser, "on", ">"+s.client.password, "&*", "+@all")
	password := s.derivedPassword(sentinelUser)
	line("user", sentinelUser, "on", ">"+password, "&__sentinel__:hello",
		"+ping", "+publish", "+client|setname", "+sentinel|is-master-down-by-addr")
	line("sentinel sentinel-user", sentinelUser)
	line("sentinel sentinel-pass", password)
	line("sentinel myid", sentinelID(s.self))
	line("sentinel resolve-hostnames yes")
	line("sentinel announce-hostnames yes")
	line("sentinel announce-ip", hostOf(s.self))
	line("sentinel current-epoch", strconv.Itoa(state.currentEpoch))
	name := s.masterName
	host, port := split(state.master)
	line("sentinel monitor", name, host, port, strconv.Itoa(s.quorum()))
	line("sentinel auth-user", name, sentinelUser)
	line("sentinel auth-pass", name, password)
	line("sentinel config-epoch", name, strconv.Itoa(state.configEpoch))
	line("sentinel leader-epoch", name, strconv.Itoa(state.leaderEpoch))
	for _, addr := range s.servers {
		if host, port := split(addr); addr != state.master {
			line("sentinel known-replica", name, host, port)
		}
	}
	for _, addr := range s.others(s.sentinels) {
		host, port := split(addr)
		line("sentinel known-sentinel", name, host, port, sentinelID(addr))
	}
	return string(text)
}

// sentinelID derives a Sentinel's ID from its address, so that it does not count twice after it has lost its volume.
func sentinelID(addr string) string {
	sum := sha256.Sum256([]byte(addr))
	return fmt.Sprintf("%x", sum[:20])
}

// replaceFile replaces a file atomically.
func replaceFile(path, text string) error {
	temp := path + ".new"
	if err := os.WriteFile(temp, []byte(text), 0o600); err != nil {
		return err
	}
	if err := fsys.SyncFile(fsys.OS, temp); err != nil {
		return err
	}
	return os.Rename(temp, path)
}

func (s *sentinel) tend() error {
	o, err := s.askSentinel(s.local())
	if err != nil {
		return err
	}
	if s.remembersRemovedPod(o) {
		s.log.Info("forgetting pods that no longer exist")
		if _, err := s.client.call(s.local(), "SENTINEL", "RESET", s.masterName); err != nil {
			return err
		}
	}
	connected := 1
	for _, peer := range o.peers {
		if !hasFlag(peer["flags"], "s_down", "disconnected") {
			connected++
		}
	}
	if connected < s.quorum() { // the others may have chosen another master
		s.forwarder.setTarget("")
		return fmt.Errorf("in contact with %d of %d Sentinels", connected, len(s.sentinels))
	}
	s.forwarder.setTarget(o.master)
	return nil
}

// remembersRemovedPod reports whether the Sentinel needs a reset, because it has met a pod just before that was
// removed. The master must be up, since only the master can tell the Sentinel about the other pods again.
func (s *sentinel) remembersRemovedPod(o *opinion) bool {
	pods := slices.Concat(s.servers, s.sentinels)
	return o.flags == "master" && slices.ContainsFunc(slices.Concat(o.replicas, o.peers), func(f fields) bool {
		return hasFlag(f["flags"], "s_down") && !slices.Contains(pods, addressOf(f))
	})
}

func (s *sentinel) leave(time.Duration) error {
	if o, err := s.askSentinel(s.local()); err == nil && o.isFailingOver() {
		return errors.New("finishing a failover")
	}
	return nil
}

// runSentinel runs a Sentinel with the settings in the file args[0].
func runSentinel(p *pod, args []string) error {
	if len(args) == 0 || len(p.servers) == 0 {
		return cmdline.Usage(errors.New("a Sentinel needs --servers and a file with settings"))
	}
	ln, err := net.Listen("tcp", p.forwardAddr)
	if err != nil {
		return err
	}
	defer ln.Close()
	s := &sentinel{pod: p}
	go s.forwarder.serve(ln)
	return p.supervise(s, args)
}
