package command

import (
	"math"

	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// consumer returns the named consumer of group g in the stream at c.Keys[i] and updates the consumer's seen-time. It
// creates the consumer if necessary and reports whether it did.
func (c *Ctx) consumer(i int, g types.Group, name []byte) (consumer types.Consumer, created bool) {
	consumer = g.Consumer(name)
	if !consumer.IsNil() {
		consumer.SetSeen(c.accessTime())
		c.countMetadataChanges(i, 0) // this also covers what the consumer goes on to read or claim
		return consumer, false
	}
	consumer = g.NewConsumer(name, c.accessTime())
	c.streamMetadataChanged(i, "xgroup-createconsumer", 1)
	return consumer, true
}

// noGroup replies with the error for a missing key or group at c.Keys[0].
func (c *Ctx) noGroup(name []byte) {
	c.Error("NOGROUP No such key " + inQuotes(c.Keys[0].Name) + " or consumer group " + inQuotes(name))
}

func inQuotes(name []byte) string { return "'" + ErrorArg(name, math.MaxInt) + "'" }

// groupOptions parses the options that follow the ID in XGROUP CREATE and XGROUP SETID. On failure it replies with an
// error.
func (c *Ctx) groupOptions(create bool) (mkstream bool, entriesRead int64, ok bool) {
	entriesRead = -1
	for i := 5; i < len(c.Args); i++ {
		switch {
		case create && c.Is(i, "mkstream"):
			mkstream = true
		case c.Is(i, "entriesread") && i+1 < len(c.Args):
			i++
			if entriesRead, ok = c.IntArg(i); !ok {
				return mkstream, entriesRead, false
			}
			if entriesRead < -1 {
				c.Error("ERR value for ENTRIESREAD must be positive or -1")
				return mkstream, entriesRead, false
			}
		default:
			c.WrongSubcommandArity()
			return mkstream, entriesRead, false
		}
	}
	return mkstream, entriesRead, true
}

// groupStream returns the stream at c.Keys[0] for XGROUP. If the key does not exist and mkstream is false, it replies
// with an error.
func (c *Ctx) groupStream(mkstream bool) (s types.Stream, ok bool) {
	if s, ok = c.streamToChange(0); ok && s.IsNil() && !mkstream {
		c.Error("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use " +
			"the MKSTREAM option to create an empty stream automatically.")
		return s, false
	}
	return s, ok
}

// groupToChange returns the consumer group named by argument 3. On failure it replies with an error.
func (c *Ctx) groupToChange() (g types.Group, ok bool) {
	s, ok := c.groupStream(false)
	if !ok {
		return g, false
	}
	g = s.Group(c.Args[3])
	if g.IsNil() {
		c.noSuchGroup()
		return g, false
	}
	return g, true
}

func (c *Ctx) noSuchGroup() {
	c.Error("NOGROUP No such consumer group " + inQuotes(c.Args[3]) + " for key name " + inQuotes(c.Keys[0].Name))
}

// positionArg parses argument 4 as a group's last delivered ID. "$" means the last ID of s. If allowMinMax is true, "-"
// and "+" are allowed too.
func (c *Ctx) positionArg(s types.Stream, allowMinMax bool) (id types.StreamID, ok bool) {
	switch text := string(c.Args[4]); {
	case text == "$" && !s.IsNil():
		return s.Info().Last, true
	case text == "$", text == "-" && allowMinMax:
		return id, true
	case text == "+" && allowMinMax:
		return streampack.MaxID, true
	}
	return c.idArg(4)
}

// xgroupCreate implements XGROUP CREATE key group id|$ [MKSTREAM] [ENTRIESREAD count].
func xgroupCreate(c *Ctx) {
	mkstream, entriesRead, ok := c.groupOptions(true)
	if !ok {
		return
	}
	s, ok := c.groupStream(mkstream)
	if !ok {
		return
	}
	if !s.IsNil() {
		entriesRead = min(entriesRead, int64(s.Info().Added))
	} else {
		entriesRead = min(entriesRead, 0)
	}
	if len(c.Args) > 8 { // a command with more than 8 arguments must have repeated an option
		c.WrongSubcommandArity()
		return
	}
	last, ok := c.positionArg(s, false)
	if !ok {
		return
	}
	if s.IsNil() {
		if !c.mayCreate(c.DB, c.Keys[0], entry.Stream) {
			return
		}
		s = c.newStream(0)
		c.DB.Modified(c.W, c.Keys[0])
	} else if !s.Group(c.Args[3]).IsNil() {
		c.Error("BUSYGROUP Consumer Group name already exists")
		return
	}
	s.NewGroup(c.Args[3], last, entriesRead)
	c.OK()
	c.streamMetadataChanged(0, "xgroup-create", 1)
}

// xgroupSetid implements XGROUP SETID key group id|$ [ENTRIESREAD count].
func xgroupSetid(c *Ctx) {
	_, entriesRead, ok := c.groupOptions(false)
	if !ok {
		return
	}
	g, ok := c.groupToChange()
	if !ok {
		return
	}
	if len(c.Args) > 7 {
		c.WrongSubcommandArity()
		return
	}
	s, _ := c.streamToChange(0)
	last, ok := c.positionArg(s, true)
	if !ok {
		return
	}
	// Clamp entries-read to the number of entries ever added, but only for commands from clients. A master's counter
	// can exceed that number, as a result of an earlier incorrect ENTRIESREAD. A replica must match its
	// master, so it accepts the master's value unchanged.
	if added := int64(s.Info().Added); entriesRead > added && !c.MustObey {
		g.SetLast(last, added)
		c.propagateGroupPosition(0, g)
	} else {
		g.SetLast(last, entriesRead)
	}
	c.OK()
	c.streamMetadataChanged(0, "xgroup-setid", 1)
}

func xgroupDestroy(c *Ctx) {
	s, ok := c.groupStream(false)
	if !ok {
		return
	}
	g := s.Group(c.Args[3])
	if g.IsNil() {
		c.Int(0)
		return
	}
	s.DropGroup(g)
	c.Int(1)
	c.streamMetadataChanged(0, "xgroup-destroy", 1)
	// wake the clients that are blocked in XREADGROUP on this group, so that they get an error
	c.DB.Signal(c.W, c.Keys[0])
}

func xgroupCreateconsumer(c *Ctx) {
	g, ok := c.groupToChange()
	if !ok {
		return
	}
	if !g.Consumer(c.Args[4]).IsNil() {
		c.Int(0)
		return
	}
	c.consumer(0, g, c.Args[4])
	c.Int(1)
}

func xgroupDelconsumer(c *Ctx) {
	g, ok := c.groupToChange()
	if !ok {
		return
	}
	consumer := g.Consumer(c.Args[4])
	if consumer.IsNil() {
		c.Int(0)
		return
	}
	c.Int(int64(consumer.Len()))
	g.DropConsumer(consumer)
	c.streamMetadataChanged(0, "xgroup-delconsumer", 1)
}

func xgroupHelp(c *Ctx) {
	c.Help(
		"CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
		"Create a consumer group that starts reading after <id>, or after the last entry ($). "+
			"MKSTREAM creates the stream if it does not exist. ENTRIESREAD sets the group's entries-read counter.",
		"CREATECONSUMER <key> <group> <consumer>",
		"Add a consumer to a group.",
		"DELCONSUMER <key> <group> <consumer>",
		"Remove a consumer and its pending entries.",
		"DESTROY <key> <group>",
		"Remove a group.",
		"SETID <key> <group> <id|$> [ENTRIESREAD <count>]",
		"Set the group's last delivered ID.",
	)
}
