package admin

import (
	"bytes"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

var clientHandlers = map[string]engine.Handler{
	"client|capa":          clientCapa,
	"client|getname":       clientGetName,
	"client|help":          clientHelp,
	"client|id":            func(s *engine.Session, c *command.Ctx) { c.Int(s.ID) },
	"client|import-source": clientImportSource,
	"client|info":          clientInfo,
	"client|kill":          clientKill,
	"client|list":          clientList,
	"client|no-evict":      clientNoEvict,
	"client|no-touch":      clientNoTouch,
	"client|reply":         clientReply,
	"client|pause":         engine.ClientPause,
	"client|setinfo":       clientSetInfo,
	"client|setname":       clientSetName,
	"client|unpause":       engine.ClientUnpause,
}

// clientType is a value of the TYPE filter of CLIENT LIST and CLIENT KILL.
type clientType uint8

const (
	normalClient clientType = iota
	masterClient            // this replica's connection to its master
	replicaClient
	pubsubClient
)

// clientTypeNames lists the type names, including legacy and Valkey synonyms.
var clientTypeNames = []struct {
	word string
	t    clientType
}{
	{"normal", normalClient}, {"master", masterClient}, {"primary", masterClient}, {"replica", replicaClient},
	{"slave", replicaClient}, {"pubsub", pubsubClient},
}

func typeOf(s *engine.Session) clientType {
	if s.Roles.Master != nil {
		return masterClient
	}
	switch s.Class {
	case config.ClientReplica:
		return replicaClient
	case config.ClientPubsub:
		return pubsubClient
	default:
		return normalClient
	}
}

func clientGetName(s *engine.Session, c *command.Ctx) {
	if len(s.Settings.Name) == 0 {
		c.Null()
		return
	}
	c.Bulk(s.Settings.Name)
}

func clientSetName(s *engine.Session, c *command.Ctx) {
	if validName(c, c.Args[2]) {
		s.Settings.Name = bytes.Clone(c.Args[2])
		c.OK()
	}
}

// clientCapa implements CLIENT CAPA capability [capability ...]. Unknown capabilities are ignored.
func clientCapa(s *engine.Session, c *command.Ctx) {
	for i := 2; i < len(c.Args); i++ {
		s.Settings.Redirectable = s.Settings.Redirectable || c.Is(i, "redirect")
		s.Settings.Standalone = s.Settings.Standalone || c.Is(i, "standalone")
	}
	c.OK()
}

// clientSetInfo implements CLIENT SETINFO LIB-NAME|LIB-VER value.
func clientSetInfo(s *engine.Session, c *command.Ctx) {
	field := &s.Settings.Lib.Name
	switch {
	case c.Is(2, "lib-ver"):
		field = &s.Settings.Lib.Version
	case !c.Is(2, "lib-name"):
		c.Error("ERR Unrecognized option '" + engine.ArgText(c.Args[2]) + "'")
		return
	}
	if !isWord(c.Args[3]) {
		c.Error("ERR " + engine.ArgText(c.Args[2]) + " cannot contain spaces, newlines or special characters.")
		return
	}
	*field = string(c.Args[3])
	c.OK()
}

func clientReply(s *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "on"):
		s.Settings.Replies = engine.ReplyOn
		c.OK()
	case c.Is(2, "off"):
		s.Settings.Replies = engine.ReplyOff
	case c.Is(2, "skip"):
		if s.Settings.Replies != engine.ReplyOff {
			s.Settings.Replies = engine.ReplySkipNext
		}
	default:
		c.Error(command.ErrSyntax)
	}
}

func clientNoEvict(s *engine.Session, c *command.Ctx) { applyOnOff(c, s.SetNoEvict) }

func clientNoTouch(s *engine.Session, c *command.Ctx) { applyOnOff(c, s.SetNoTouch) }

func clientImportSource(s *engine.Session, c *command.Ctx) {
	if !s.Loop.Engine.Cfg.ImportMode && !c.Is(2, "off") {
		c.Error("ERR Server is not in import mode")
		return
	}
	applyOnOff(c, s.SetImportSource)
}

// applyOnOff parses the ON|OFF argument of a subcommand, calls fn with the value and writes the reply.
func applyOnOff(c *command.Ctx, fn func(on bool)) {
	if on := c.Is(2, "on"); on || c.Is(2, "off") {
		fn(on)
		c.OK()
		return
	}
	c.Error(command.ErrSyntax)
}

func clientHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"CACHING (YES|NO)", "Enable or disable tracking of the next command's keys, in OPTIN or OPTOUT mode.",
		"CAPA <capability> [<capability> ...]",
		"Declare client capabilities. REDIRECT means that the client follows -REDIRECT errors.",
		"GETREDIR", "Return the ID of the client that receives this connection's invalidation messages.",
		"GETNAME", "Return the name of this connection.",
		"ID", "Return the ID of this connection.",
		"IMPORT-SOURCE (ON|OFF)", "In import-mode, let this connection access expired keys.",
		"INFO", "Return this connection's line of CLIENT LIST.",
		"KILL <ip:port>", "Close the connection from the given address.",
		"KILL <option> <value> [<option> <value> [...]]",
		"Close all connections that match every filter: ID <client-id> [<client-id> ...], ADDR <ip:port>, "+
			"LADDR <ip:port>, IP <ip>, TYPE NORMAL|MASTER|REPLICA|PUBSUB, USER <username>, NAME <name>, LIB-NAME "+
			"<name>, LIB-VER <version>, DB <number>, FLAGS <letters>, CAPA <letters>, MAXAGE <seconds>, IDLE "+
			"<seconds>. The prefix NOT- negates any filter except MAXAGE and IDLE. SKIPME NO includes this "+
			"connection.",
		"LIST [<option> <value> [...]]",
		"List all connections, or those that match every filter. The filters are the same as for KILL.",
		"UNPAUSE", "Resume the clients paused by PAUSE.",
		"PAUSE <timeout> [WRITE|ALL]", "Pause all commands, or only writes, for <timeout> milliseconds.",
		"REPLY (ON|OFF|SKIP)", "Turn replies on or off, or skip the reply to the next command.",
		"SETNAME <name>", "Set the name of this connection.",
		"SETINFO (LIB-NAME|LIB-VER) <value>", "Set the name or version of this connection's client library.",
		"UNBLOCK <client-id> [TIMEOUT|ERROR]",
		"Unblock a blocked client, either as if it had timed out or with an error.",
		"TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]",
		"Enable or disable invalidation messages for client-side caching.",
		"TRACKINGINFO", "Return the tracking settings of this connection.",
		"NO-EVICT (ON|OFF)", "Protect this connection from client eviction.",
		"NO-TOUCH (ON|OFF)", "Stop this connection's commands from updating the LRU and LFU data of keys.")
}

func clientInfo(s *engine.Session, c *command.Ctx) {
	c.Verbatim("txt", append(s.AppendInfo(nil, c.Now(), c.Args), '\n'))
}

// clientList implements CLIENT LIST, with optional filters. It runs with the gate held exclusively.
func clientList(s *engine.Session, c *command.Ctx) {
	var f clientFilter
	if len(c.Args) == 3 {
		c.Error(command.ErrSyntax)
		return
	}
	if !f.parse(s, c, 2) {
		return
	}
	list := f.clients(s)
	mark := c.Mark()
	for i, client := range list {
		running := c.Args
		if client != s {
			running = nil
		}
		c.Buf = append(client.AppendInfo(c.Buf, c.Now(), running), '\n')
		// Reserve space for all lines, assuming that they are about as long as the first.
		if capacity := mark + (len(c.Buf)-mark)*len(list)*9/8; i == 0 && capacity > cap(c.Buf) {
			c.Buf = append(make([]byte, 0, capacity), c.Buf...)
		}
	}
	c.SetVerbatim(mark, "txt")
}
