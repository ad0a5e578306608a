package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file has the rewrites that a node of a Raft group makes of its own accord, or when it leaves the group.

var errNoFile = errors.New("the server has no configuration file")

// ErrFileBusy means that a rewrite has to wait for another.
var ErrFileBusy = errors.New("the configuration file is being written; try again")

// readWithOverrides parses a text of the configuration file together with the command line.
func (c *Config) readWithOverrides(text string) (*Config, error) {
	l := c.newProcess()
	l.skipSecrets = true
	return l.c, l.parse(append([]source{{c.ConfigFile, text}}, c.overrides...))
}

// RewriteMembers sets raft-nodes and raft-standby-nodes in the configuration file, and removes raft-move-to. It keeps
// all other lines, which an operator may have edited. Any goroutine may call it, but only one rewrite may run
// at a time.
func (c *Config) RewriteMembers(nodes, standbys []string) error {
	if c.ConfigFile == "" {
		return errNoFile
	}
	return c.Rewrite(func(old string) (string, error) {
		// The second attempt writes at the end, which overrides an included file.
		for _, atEnd := range [][]string{nil, {"raft-nodes", "raft-standby-nodes"}} {
			text := RewriteText(old, func(w *Rewriter) {
				w.atEnd = atEnd
				raftAddressesValue{list: &nodes}.rewrite(w, "raft-nodes")
				raftAddressesValue{list: &standbys}.rewrite(w, "raft-standby-nodes")
				if len(standbys) == 0 && atEnd != nil {
					w.Line("raft-standby-nodes", `raft-standby-nodes ""`, true)
				}
				w.Processed("raft-move-to")
			})
			result, err := c.readWithOverrides(text)
			if err == nil && slices.Equal(result.RaftNodes, nodes) && slices.Equal(result.RaftStandbyNodes, standbys) {
				return text, nil
			}
		}
		return "", errors.New("the command line overrides the file, or the file has an error")
	})
}

// StandaloneText returns a configuration file with which this node starts as a single server. That has the running
// users and settings, listens on the proxy port, which is where the clients are, and does not go without persistence.
func (c *Config) StandaloneText(o RewriteOptions) (string, error) {
	if c.ConfigFile == "" {
		return "", errNoFile
	}
	old, err := c.Text()
	if err != nil {
		return "", err
	}
	d := c.Copy()
	switch {
	case c.RaftProxyPort == 0:
	case c.TlsReplication:
		d.TlsPort = c.RaftProxyPort
	default:
		d.Port = c.RaftProxyPort
	}
	configured, err := c.readWithOverrides(old) // a node turns appendonly off after loading
	if err != nil {
		return "", err
	}
	d.Appendonly = configured.Appendonly || len(c.Save) == 0
	isRaft := func(p *Param) bool { return strings.HasPrefix(p.Name, "raft-") }
	old = RewriteText(old, func(w *Rewriter) {
		for _, p := range d.params {
			if isRaft(p) {
				p.val.reset()
				w.Processed(p.Name)
			}
		}
	})
	text := d.Rewritten(old, o)
	result, err := c.readWithOverrides(text)
	if err != nil {
		return "", errors.New("the command line has options of the group; move them to the configuration file")
	}
	for i, p := range d.params {
		matters := isRaft(p) || p.Flags.Has(Group) ||
			slices.Contains([]string{"port", "tls-port", "appendonly", "save"}, p.Name)
		// The data records import-mode, and the rewrite keeps a password where it comes from.
		if matters && p.Name != "import-mode" && !p.Flags.Has(Sensitive) && p.val.get() != result.params[i].val.get() {
			return "", fmt.Errorf("the command line sets %s; move that to the configuration file", p.Name)
		}
	}
	if alone, err := c.readBack(text); err != nil || len(alone.Directives) != len(result.Directives) {
		return "", errors.New("the command line declares users or commands; move them to the configuration file")
	}
	return text, nil
}
