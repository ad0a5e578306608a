package slotmigration

import (
	"fmt"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

func (h *Handover) handlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"cluster|migration":            h.inCluster(h.migration),
		"cluster|migrateslots":         h.inCluster(h.migrateSlots),
		"cluster|cancelslotmigrations": h.inCluster(h.cancelAll),
		"cluster|getslotmigrations":    h.inCluster(h.showJobs),
		"cluster|syncslots":            h.inCluster(h.syncSlots),
	}
}

func (h *Handover) inCluster(run engine.Handler) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		if h.member.Node == nil {
			c.Error("ERR This instance has cluster support disabled")
			return
		}
		run(s, c)
	}
}

// slotFrom is argument i as a slot; if it is none, that is the reply.
func slotFrom(c *command.Ctx, i int) (slot int, ok bool) {
	n, ok := num.ParseInt(c.Args[i])
	if !ok || !validSlot(n) {
		c.Error("ERR Invalid or out of range slot")
		return 0, false
	}
	return int(n), true
}

// rangesFrom are the arguments from i on: the first and the last slot of each range. If they are none, that is the
// reply.
func rangesFrom(c *command.Ctx, i int) (ranges []cluster.Range, ok bool) {
	if i >= len(c.Args) || (len(c.Args)-i)%2 != 0 {
		c.WrongSubcommandArity()
		return nil, false
	}
	var seen cluster.SlotSet
	for ; i < len(c.Args); i += 2 {
		from, ok := slotFrom(c, i)
		if !ok {
			return nil, false
		}
		to, ok := slotFrom(c, i+1)
		if !ok {
			return nil, false
		}
		if from > to {
			c.Error(fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", from, to))
			return nil, false
		}
		for slot := from; slot <= to; slot++ {
			if seen.Has(slot) {
				c.Error(fmt.Sprintf("ERR Slot %d specified multiple times", slot))
				return nil, false
			}
			seen.Add(slot)
		}
		ranges = append(ranges, cluster.Range{From: from, To: to})
	}
	return ranges, true
}

const errUnknownArgument = "ERR unknown argument"

// migration is CLUSTER MIGRATION IMPORT start end ... | CANCEL ID id|ALL | STATUS ID id|ALL.
func (h *Handover) migration(_ *engine.Session, c *command.Ctx) {
	byID := len(c.Args) == 5 && c.Is(3, "id")
	known := byID || len(c.Args) == 4 && c.Is(3, "all")
	chosen := func(t *task) bool { return !byID || t.id == string(c.Args[4]) }
	switch {
	case c.Is(2, "import"):
		h.importSlots(c)
	case !c.Is(2, "cancel") && !c.Is(2, "status"):
		c.Error(errUnknownArgument)
	case len(c.Args) > 5 || !known && (c.Is(3, "id") || c.Is(3, "all")):
		c.WrongSubcommandArity()
	case !known:
		c.Error(errUnknownArgument)
	case c.Is(2, "cancel"):
		c.Int(int64(h.cancel(c.W, chosen)))
	default:
		h.showTasks(c, chosen)
	}
}

// showTasks replies the chosen tasks.
func (h *Handover) showTasks(c *command.Ctx, chosen func(t *task) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, mark := 0, c.Mark()
	for _, t := range h.listed() {
		if chosen(t) {
			t.show(c)
			n++
		}
	}
	c.SetArray(mark, n)
}

// importSlots is CLUSTER MIGRATION IMPORT.
func (h *Handover) importSlots(c *command.Ctx) {
	ranges, ok := rangesFrom(c, 3)
	if !ok {
		return
	}
	slots := cluster.SetOf(ranges)
	if t := h.overlapping(&slots, nil); t != nil {
		for _, r := range ranges {
			if one := cluster.SetOf([]cluster.Range{r}); one.Overlaps(&t.slots) {
				c.Error(fmt.Sprintf("ERR overlapping import exists for slot range: %d-%d", r.From, r.To))
				return
			}
		}
	}
	t := &task{ranges: slots.Ranges(), wanted: true, asks: true}
	var err error
	h.member.Node.Read(func(s *cluster.State) {
		t.target = s.Self.ID
		t.source, err = s.SourceOf(&slots)
	})
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	h.add(t)
	h.run(func() { h.want(t) })
	c.BulkString(t.id)
}

// migrateSlots is CLUSTER MIGRATESLOTS SLOTSRANGE start end ... NODE id SLOTSRANGE ...: a task for each group.
func (h *Handover) migrateSlots(_ *engine.Session, c *command.Ctx) {
	var tasks []*task
	var before cluster.SlotSet // of the groups that were read
	var err error
	h.member.Node.Read(func(s *cluster.State) {
		err = s.MaySend()
		for i := 2; err == nil && i < len(c.Args); {
			t := &task{source: s.Self.ID, leaves: true}
			if i, err = h.readGroup(c, i, s, t, &before); err == nil {
				tasks = append(tasks, t)
			}
		}
	})
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	for _, t := range tasks {
		h.start(h.add(t), nil)
	}
	c.OK()
}

const errSyntax = reason("syntax error")

// readGroup reads SLOTSRANGE start end ... NODE id from argument i on into a task, and returns where the next group
// begins. Its slots may not be among those before, to which it adds them. What is wrong is found in Valkey's order.
func (h *Handover) readGroup(c *command.Ctx, i int, s *cluster.State, t *task, before *cluster.SlotSet) (int, error) {
	if !c.Is(i, "slotsrange") {
		return 0, errSyntax
	}
	i, err := readRanges(c, i+1, s, t)
	if err != nil {
		return 0, err
	}
	slots := cluster.SetOf(t.ranges)
	if !s.Owns(t.source, &slots) {
		return 0, reason("Slots are not served by this node.")
	}
	if other := h.overlapping(&slots, nil); other != nil {
		slot := 0
		for !slots.Has(slot) || !other.slots.Has(slot) {
			slot++
		}
		return 0, reason(fmt.Sprintf("I am already migrating slot %d.", slot))
	}
	switch {
	case before.Overlaps(&slots):
		return 0, reason("Slot ranges in migrations overlap")
	case i+1 >= len(c.Args) || !c.Is(i, "node"):
		return 0, errSyntax
	}
	before.AddAll(&slots)
	t.target = string(c.Args[i+1])
	return i + 2, s.MayLeave(&slots, t.target)
}

// readRanges reads the first and the last slot of ranges of a task from argument i on, and returns where they end. One
// node must serve them all.
func readRanges(c *command.Ctx, i int, s *cluster.State, t *task) (int, error) {
	var owner *cluster.Node
	for ; i < len(c.Args); i += 2 {
		from, isNumber := num.ParseInt(c.Args[i])
		if !isNumber {
			break
		}
		if i+1 == len(c.Args) && validSlot(from) {
			return 0, reason("No end slot for final slot range")
		}
		to, isNumber := num.ParseInt(c.Args[min(i+1, len(c.Args)-1)])
		switch {
		case !validSlot(from), !isNumber, !validSlot(to):
			return 0, reason("Invalid or out of range slot")
		case from > to:
			return 0, reason(fmt.Sprintf("Start slot number %d is greater than end slot number %d.", from, to))
		}
		r := cluster.Range{From: int(from), To: int(to)}
		var err error
		if owner, err = s.ServedBy(r, owner); err != nil {
			return 0, err
		}
		for _, b := range t.ranges {
			if r.From <= b.To && b.From <= r.To {
				const format = "Slot range %d-%d overlaps with previous range %d-%d."
				return 0, reason(fmt.Sprintf(format, r.From, r.To, b.From, b.To))
			}
		}
		t.ranges = append(t.ranges, r)
	}
	if len(t.ranges) == 0 {
		return 0, reason("No slot ranges specified")
	}
	return i, nil
}

func validSlot(n int64) bool { return 0 <= n && n < cluster.Slots }

// cancelAll is CLUSTER CANCELSLOTMIGRATIONS: what leaves this node stays.
func (h *Handover) cancelAll(_ *engine.Session, c *command.Ctx) {
	if h.cancel(c.W, func(t *task) bool { return t.leaves }) == 0 {
		c.Error("ERR No migrations ongoing")
		return
	}
	c.OK()
}

// showJobs is CLUSTER GETSLOTMIGRATIONS.
func (h *Handover) showJobs(_ *engine.Session, c *command.Ctx) {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.listed()
	c.Array(len(list))
	for _, t := range list {
		t.showAsJob(c)
	}
}

// syncSlots is CLUSTER SYNCSLOTS, by which the nodes speak to each other.
func (h *Handover) syncSlots(s *engine.Session, c *command.Ctx) {
	switch word := strings.ToLower(string(c.Args[2])); {
	case c.MustObey:
		h.receiveFromMaster(c)
	case !c.MayBlock || len(c.Args) < 5:
		c.Error(errForeign)
	case word == "send":
		h.send(s, c)
	case word == "bring":
		h.bring(s, c)
	case word == "copied":
		h.copied(s, c)
	case word == "progress":
		h.noteProgress(s, c)
	case word == "secure":
		h.secure(s, c)
	case word == "paused":
		h.notePause(s, c)
	case word == "take":
		h.take(s, c)
	case word == "ended":
		h.outcomeOf(s, c)
	default:
		c.Error(errForeign)
	}
}

const errForeign = "ERR Slots move whole between Vermilion nodes only; redis-cli --cluster reshard moves them to others"

// send is CLUSTER SYNCSLOTS SEND task target range...: an operator wants the slots at the target, which is the client.
// The reply comes when they are there, or will not come.
func (h *Handover) send(s *engine.Session, c *command.Ctx) {
	ranges, ok := rangesFrom(c, 5)
	if !ok {
		return
	}
	slots := cluster.SetOf(ranges)
	t := &task{id: string(c.Args[3]), target: string(c.Args[4]), ranges: ranges, leaves: true}
	var err error
	h.member.Node.Read(func(state *cluster.State) {
		t.source = state.Self.ID
		err = state.MayLeave(&slots, t.target)
	})
	if err == nil && h.overlapping(&slots, nil) != nil {
		err = reason("Slot export in progress.")
	}
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	h.start(h.add(t), s.Loop.HoldReply())
}
