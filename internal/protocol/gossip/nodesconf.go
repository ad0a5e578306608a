package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/formats"
	"vermilion/internal/protocol/layout"
)

// The configuration file (nodes.conf) and CLUSTER NODES have one line per node:
//
//	id ip:port@bus-port[,hostname] flags master|- ping-sent pong-received epoch connected|disconnected slots...
//
// In the file, the comma before the hostname is always present, and auxiliary fields of the form ,name=value follow the
// hostname.
//
// The line of the local node ends with its migrating slots, as [slot->-id], and its importing slots, as [slot-<-id].
// The file ends with
//
//	vars currentEpoch n lastVoteEpoch n [export id/target/shard/epoch/slots] [formerLineage lineage]...
//	     [staleSlots|vacatedSlots range]... [contestedSlots|importedSlots range/shard/epoch]...
//
// Redis and Valkey skip variables that they don't know.

// appendStatus appends the part of a node's line that follows its address.
func (s *State) appendStatus(b []byte, n *Node) []byte {
	master, link := "-", "disconnected"
	if n.Master != nil {
		master = n.Master.ID
	}
	if n.Connected() {
		link = "connected"
	}
	b = fmt.Appendf(b, " %v %s %d %d %d %s", n.Flags, master, n.PingSent, n.PongReceived, n.Epoch(), link)
	if n.NumSlots > 0 {
		for _, r := range n.Slots.Ranges() {
			b = append(append(b, ' '), r.String()...)
		}
	}
	if n == s.Self {
		for _, slot := range s.openSlots() {
			if to := s.migrating[slot]; to != nil {
				b = fmt.Appendf(b, " [%d->-%s]", slot, to.ID)
			} else if from := s.importing[slot]; from != nil {
				b = fmt.Appendf(b, " [%d-<-%s]", slot, from.ID)
			}
		}
	}
	return b
}

// File returns the content of nodes.conf.
func (s *State) File() []byte {
	var b []byte
	for _, n := range s.nodes {
		if n.Is(Handshake) {
			continue
		}
		b = fmt.Appendf(b, "%s %s:%d@%d,%s", n.ID, n.IP, n.Port, n.BusPort, n.Hostname)
		for _, f := range s.auxFields(n) {
			if value := f.value(); value != "" {
				b = fmt.Appendf(b, ",%s=%s", f.name, value)
			}
		}
		b = append(s.appendStatus(b, n), '\n')
	}
	b = fmt.Appendf(b, "vars currentEpoch %d lastVoteEpoch %d", s.CurrentEpoch, s.lastVoteEpoch)
	if s.export != nil {
		b = fmt.Appendf(b, " export %v", s.export)
	}
	for _, lineage := range s.formerLineages {
		b = fmt.Appendf(b, " formerLineage %s", lineage)
	}
	return append(s.states.appendVars(b), '\n')
}

// stateVars has the variable of nodes.conf for each slot state that is stored.
var stateVars = [numSlotStates]string{
	stale: "staleSlots", vacated: "vacatedSlots", contested: "contestedSlots", imported: "importedSlots",
}

// appendVars appends a variable for each range of slots that have the same state and origin.
func (t *slotStates) appendVars(b []byte) []byte {
	for slot := 0; slot < Slots; {
		first := slot
		state, from := t.of[slot], t.origins[slot]
		for slot < Slots && t.of[slot] == state && (from == origin{} || t.origins[slot] == from) {
			slot++
		}
		if name := stateVars[state]; name != "" {
			b = fmt.Appendf(b, " %s %v", name, Range{From: first, To: slot - 1})
		}
		if from != (origin{}) {
			b = fmt.Appendf(b, "/%s/%d", from.shard, from.epoch)
		}
	}
	return b
}

// loadVar reads the value of a variable that appendVars has written.
func (t *slotStates) loadVar(state slotState, word string) error {
	list, source, _ := strings.Cut(word, "/")
	shard, epoch, _ := strings.Cut(source, "/")
	slots, slotsErr := layout.ParseSlots(list)
	n, epochErr := strconv.ParseUint(epoch, 10, 64)
	hasOrigin := state == contested || state == imported
	if slotsErr != nil || (hasOrigin && (epochErr != nil || !validID(shard))) {
		return fmt.Errorf("invalid %s %.200q", stateVars[state], word)
	}
	for slot := range slots.All() {
		t.set(slot, state)
		if hasOrigin {
			t.origins[slot] = origin{shard: shard, epoch: n}
		}
	}
	return nil
}

// appendSlots appends the ranges of a set, separated by commas.
func appendSlots(b []byte, slots *SlotSet) []byte {
	for i, r := range slots.Ranges() {
		if i != 0 {
			b = append(b, ',')
		}
		b = append(b, r.String()...)
	}
	return b
}

// String encodes the export without spaces, in the format that ParseExport reads.
func (e *Export) String() string {
	return fmt.Sprintf("%s/%s/%s/%d/%s", url.QueryEscape(e.ID), e.Target, e.Shard, e.Epoch, appendSlots(nil, &e.Slots))
}

// ParseExport reads the result of Export.String.
func ParseExport(word string) (*Export, error) {
	fields := strings.Split(word, "/")
	if len(fields) != 5 || !validID(fields[1]) || !validID(fields[2]) {
		return nil, fmt.Errorf("invalid slot export %.200q", word)
	}
	id, idErr := url.QueryUnescape(fields[0])
	epoch, epochErr := strconv.ParseUint(fields[3], 10, 64)
	slots, slotsErr := layout.ParseSlots(fields[4])
	if err := cmp.Or(idErr, epochErr, slotsErr); err != nil {
		return nil, fmt.Errorf("export of slots: %w", err)
	}
	return &Export{ID: id, Target: fields[1], Shard: fields[2], Epoch: epoch, Slots: slots}, nil
}

// auxField is a name=value field that follows a node's hostname in nodes.conf. Its value is either a string or a
// number.
type auxField struct {
	name   string
	str    *string
	number *int
}

// auxFields returns the auxiliary fields of n. The last six are defined only by Valkey. They are written only when they
// are set, and Redis cannot read a file that contains any of them.
func (s *State) auxFields(n *Node) []auxField {
	other := "tls-port"
	if s.TLS {
		other = "tcp-port"
	}
	shard := &n.ShardID
	if n.Master != nil {
		shard = &n.Master.ShardID
	}
	return []auxField{
		{name: other, number: &n.OtherPort}, {name: "nodename", str: &n.Nodename}, {name: "shard-id", str: shard},
		{name: "client-ipv4", str: &n.ClientIPv4}, {name: "client-ipv6", str: &n.ClientIPv6},
		{name: "client-tcp-port", number: &n.ClientPort}, {name: "client-tls-port", number: &n.ClientTLSPort},
		{name: "availability-zone", str: &n.Zone}, {name: "replica-priority", number: &n.ReplicaPriority},
	}
}

// value returns the field's value as it is written to the file, or "" if the field is not set.
func (f *auxField) value() string {
	switch {
	case f.str != nil:
		return *f.str
	case *f.number == 0:
		return ""
	}
	return strconv.Itoa(*f.number)
}

// Load replaces the state with the content of nodes.conf. Set s.Now first, and call Load before the state handles any
// bus message, command or timer tick.
func (s *State) Load(content string) error {
	s.nodes, s.Self = nil, nil
	clear(s.byID)
	for i, line := range strings.Split(content, "\n") {
		words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' })
		if len(words) == 0 {
			continue
		}
		read := s.loadNode
		if strings.EqualFold(words[0], "vars") {
			read = s.loadVars
		}
		if err := read(words); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if s.Self == nil {
		return errors.New("no node has the flag myself")
	}
	for _, n := range s.nodes {
		s.CurrentEpoch = max(s.CurrentEpoch, n.ConfigEpoch)
	}
	s.changed = true
	return nil
}

func (s *State) loadVars(words []string) error {
	if len(words)%2 == 0 {
		return errors.New("a variable without a value")
	}
	words, err := s.upgradeVars(words[1:])
	if err != nil {
		return err
	}
	for i := 0; i < len(words); i += 2 {
		n, err := strconv.ParseUint(words[i+1], 10, 64)
		switch state := slices.Index(stateVars[:], words[i]); {
		case words[i] == formats.Label:
			err = formats.Nodes.Check(words[i+1])
		case state >= 0:
			err = s.states.loadVar(slotState(state), words[i+1])
		case words[i] == "formerLineage":
			s.formerLineages, err = append(s.formerLineages, words[i+1]), nil
		case words[i] == "export":
			s.export, err = ParseExport(words[i+1])
			s.exportPhase, s.exportSince = ExportUnresolved, s.Now
		case strings.EqualFold(words[i], "currentEpoch"):
			s.CurrentEpoch = n
		case strings.EqualFold(words[i], "lastVoteEpoch"):
			s.lastVoteEpoch = n
		default:
			s.log.Noticef("Skipping unknown cluster config variable '%s'", words[i])
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// nodeOrPlaceholder returns the node with this ID and adds it if necessary, because a line may refer to a node whose
// own line comes later.
func (s *State) nodeOrPlaceholder(id string) (*Node, error) {
	if n := s.byID[id]; n != nil {
		return n, nil
	}
	if !validID(id) {
		return nil, fmt.Errorf("invalid node ID %q", id)
	}
	return s.addNode(id, 0), nil
}

func (s *State) loadNode(words []string) error {
	if len(words) < 8 {
		return errors.New("too few fields")
	}
	n, err := s.nodeOrPlaceholder(words[0])
	if err != nil {
		return err
	}
	if err := s.loadAddress(n, words[1]); err != nil {
		return err
	}
	if err := s.loadFlags(n, words[2]); err != nil {
		return err
	}
	if words[3] != "-" {
		master, err := s.nodeOrPlaceholder(words[3])
		if err != nil {
			return err
		}
		n.Master = master
		master.addReplica(n)
	}
	if leadingNumber(words[4]) != 0 {
		n.PingSent = s.Now
	}
	if leadingNumber(words[5]) != 0 {
		n.PongReceived = s.Now
	}
	if n.Master == nil || !n.Is(Replica) { // skip the epoch of a replica, because its line shows its master's epoch
		if n.ConfigEpoch, err = strconv.ParseUint(words[6], 10, 64); err != nil {
			return err
		}
	}
	for _, word := range words[8:] {
		if err := s.loadSlots(n, word); err != nil {
			return err
		}
	}
	return nil
}

// loadAddress reads ip:port[@bus-port][,hostname[,name=value]...].
func (s *State) loadAddress(n *Node, word string) error {
	address, more, _ := strings.Cut(word, ",")
	colon := strings.LastIndexByte(address, ':')
	if colon < 0 {
		return fmt.Errorf("invalid address %q", word)
	}
	port, bus, ok := strings.Cut(address[colon+1:], "@")
	n.IP = address[:colon]
	n.Port = leadingNumber(port)
	n.BusPort = n.Port + BusOffset
	if ok {
		n.BusPort = leadingNumber(bus)
	}
	n.Hostname, more, ok = strings.Cut(more, ",")
	for ok {
		var pair string
		pair, more, ok = strings.Cut(more, ",")
		if name, value, found := strings.Cut(pair, "="); !found || !s.loadAuxField(n, name, value) {
			return fmt.Errorf("invalid auxiliary field %q", pair)
		}
	}
	return nil
}

// loadAuxField sets one auxiliary field of n. It reports whether the name and the value are valid.
func (s *State) loadAuxField(n *Node, name, value string) (ok bool) {
	if name == "shard-id" {
		// auxFields would store a replica's shard ID on its master. Store it on n itself, because the master may not be
		// loaded yet, or may be missing.
		n.ShardID = value
		return validID(value)
	}
	for _, f := range s.auxFields(n) {
		switch {
		case f.name != name:
			continue
		case f.str != nil:
			*f.str = value
			return true
		}
		*f.number = leadingNumber(value)
		return true
	}
	// tls-cluster has changed since the file was written, so the two ports swap roles
	if name == "tcp-port" || name == "tls-port" {
		n.Port, n.OtherPort = leadingNumber(value), n.Port
		return true
	}
	return false
}

// BusOffset is the default difference between the cluster bus port and the client port.
const BusOffset = 10000

// leadingNumber returns the decimal number at the start of word, or 0 if there is none.
func leadingNumber(word string) int {
	n := 0
	for n < len(word) && word[n] >= '0' && word[n] <= '9' {
		n++
	}
	i, _ := strconv.Atoi(word[:n]) // an empty string yields 0
	return i
}

func (s *State) loadFlags(n *Node, list string) error {
next:
	for name := range strings.SplitSeq(strings.ToLower(list), ",") {
		if name == "noflags" {
			continue
		}
		for _, f := range flagNames {
			if f.name == name {
				n.Flags |= f.flag
				continue next
			}
		}
		return fmt.Errorf("unknown flag %q", name)
	}
	if n.Is(Myself) {
		if s.Self != nil && s.Self != n {
			return errors.New("two nodes have the flag myself")
		}
		s.Self = n
	}
	if n.Is(Fail) {
		n.failedAt = s.Now
	}
	return nil
}

// loadSlots parses a slot, a range of slots, or a migrating or importing slot.
func (s *State) loadSlots(n *Node, word string) error {
	if move, ok := strings.CutPrefix(word, "["); ok {
		number, other, _ := strings.Cut(strings.TrimSuffix(move, "]"), "-")
		slot, err := strconv.Atoi(number)
		if err != nil || slot < 0 || slot >= Slots || len(other) < 2 {
			return fmt.Errorf("invalid slot migration state %q", word)
		}
		peer, err := s.nodeOrPlaceholder(other[2:])
		if err != nil {
			return err
		}
		if other[0] == '>' {
			s.setMigrating(slot, peer)
		} else {
			s.setImporting(slot, peer)
		}
		return nil
	}
	r, err := layout.ParseRange(word)
	for slot := r.From; err == nil && slot <= r.To; slot++ {
		if s.slots[slot] == nil {
			s.assignSlot(n, slot)
		}
	}
	return err
}
