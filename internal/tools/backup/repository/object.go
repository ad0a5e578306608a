package repository

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// formatDir is the directory of all objects. It holds the version of the format.
const formatDir = "v1"

// Single is the name of the only shard of a source that is not a cluster.
const Single = "main"

// A Position names the state of a dataset after Offset bytes of the replication stream ID.
type Position struct {
	ID     string
	Offset int64
}

// String returns ID:OFFSET.
func (p Position) String() string { return fmt.Sprintf("%s:%d", p.ID, p.Offset) }

// A Kind is a type of object.
type Kind string

// The kinds of objects.
const (
	KindBase    Kind = "base"
	KindSegment Kind = "log"
	KindFork    Kind = "fork"
	KindSlots   Kind = "slots"
	KindEnd     Kind = "end"
)

// An Object is what the name of a stored object says about it.
type Object struct {
	Kind       Kind
	Shard      string
	ID         string    // replication ID
	Start, End int64     // offsets, which differ only for a segment or a fork
	From, To   time.Time // differ only for a segment or a slot map
	Source     string    // a hash of the name of the source
	Writer     string    // random for each Writer

	Keys    int64  // of a base
	CatchUp bool   // of a segment
	Parent  string // of a fork

	Size int64 // bytes in the store; not part of the name
}

// arrived returns the offset up to which the stream had arrived at o.To.
func (o Object) arrived() int64 {
	if o.Kind == KindFork {
		return o.Start
	}
	return o.End
}

// Name returns the object's name in the store.
func (o Object) Name() string {
	detail := "-"
	switch {
	case o.Kind == KindBase:
		detail = strconv.FormatInt(o.Keys, 10)
	case o.Kind == KindFork:
		detail = o.Parent
	case o.Kind == KindSegment && o.CatchUp:
		detail = "late"
	case o.Kind == KindSegment:
		detail = "live"
	}
	return fmt.Sprintf("%s/%s/%s_%s_%d_%d_%d_%d_%s_%s_%s", formatDir, o.Kind, o.Shard, o.ID, o.Start, o.End,
		o.From.UnixNano(), o.To.UnixNano(), o.Source, o.Writer, detail)
}

const maxNameLength = 255

var namePattern = regexp.MustCompile(`^v\d+/(?:base|log|fork|slots|end)/[0-9A-Za-z.-]+(?:_[0-9A-Za-z-]+){8}$`)

// ParseName is the inverse of Object.Name. It reports whether name is valid.
func ParseName(name string) (Object, bool) {
	if len(name) > maxNameLength || !namePattern.MatchString(name) {
		return Object{}, false
	}
	path := strings.Split(name, "/")
	fields := strings.Split(path[2], "_")
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(fields[i], 10, 64) // a bad number fails the comparison below
		return n
	}
	o := Object{
		Kind: Kind(path[1]), Shard: fields[0], ID: fields[1], Start: number(2), End: number(3),
		From: time.Unix(0, number(4)).UTC(), To: time.Unix(0, number(5)).UTC(), Source: fields[6], Writer: fields[7],
	}
	switch o.Kind {
	case KindBase:
		o.Keys = number(8)
	case KindFork:
		o.Parent = fields[8]
	case KindSegment:
		o.CatchUp = fields[8] == "late"
	}
	ordered := 0 <= o.Start && o.Start <= o.End && !o.To.Before(o.From)
	return o, ordered && (o.Kind != KindBase || o.Start == o.End) && o.Name() == name
}

func hashSource(source string) string {
	sum := sha256.Sum256([]byte(source))
	return fmt.Sprintf("%x", sum[:4])
}

// A Base describes an RDB file.
type Base struct {
	Shard    string // Single, or up to 48 letters, digits, dots and hyphens that failovers do not change
	Position Position
	Time     time.Time // when the source announced the position, not when the transfer ended
	Keys     int64     // roughly
	Initial  bool      // the writer could not continue a log, so this may be another dataset than before
	DB       int       // the database that is selected at Position; used only if Initial is set
}

// A Segment describes a piece of a replication stream that starts and ends between transactions.
type Segment struct {
	Shard      string
	ID         string
	Start, End int64     // the offsets before and after it
	DB, EndDB  int       // the databases that are selected at Start and at End
	From, To   time.Time // the stream had arrived up to Start at From, and up to End at To
	CatchUp    bool      // the source may have executed these commands long before they arrived
	Keys       int64     // roughly how many the source had at End; 0 if unknown
	Marks      []Mark    // ascending; their spacing is the precision of a restore to a time
}

// A Mark says that the stream had arrived up to Offset, which is between transactions, at Time.
type Mark struct {
	Offset int64
	Time   time.Time
}

// TimeAt returns the time by which the stream had arrived up to offset.
func (s Segment) TimeAt(offset int64) time.Time {
	if offset <= s.Start {
		return s.From
	}
	for _, m := range s.Marks {
		if m.Offset >= offset {
			return m.Time
		}
	}
	return s.To
}

// offsetAt returns the offset up to which the stream is known to have arrived at t, which is in [From, To).
func (s Segment) offsetAt(t time.Time) int64 {
	offset := s.Start
	for _, m := range s.Marks {
		if m.Time.After(t) {
			break
		}
		offset = m.Offset
	}
	return offset
}

// A Fork says that the timeline ID continues another one.
type Fork struct {
	Shard  string
	ID     string
	Parent Position // how far the writer has recorded the other timeline; both streams are equal up to there
	Time   time.Time
	Equal  int64 // a later offset up to which the streams are known to be equal, or 0
}

// A SlotMap says which shard of a cluster owns which hash slots, from Time until the next map.
type SlotMap struct {
	Since  time.Time           `json:"-"`                // when the previous map was last seen to hold; zero if unknown
	Time   time.Time           `json:"-"`                // when this map was first seen
	Shards map[string][][2]int `json:"shards"`           // the first and last slot of each range
	Moving []int               `json:"moving,omitempty"` // slots whose keys may be spread over two shards
}
