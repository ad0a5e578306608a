package rdb

// RecordKind is the kind of a record in an RDB file.
type RecordKind uint8

// The kinds of records. The brackets list the fields of Record that each kind sets.
const (
	RecordAux       RecordKind = iota // an auxiliary field [Name, Aux]
	RecordSelectDB                    // selects the database for the following keys [DB]
	RecordResizeDB                    // size hints for the database [Keys, Expires]
	RecordSlotInfo                    // size hints for a slot [Slot, Keys, Expires]
	RecordFunction                    // a function library [Aux]
	RecordModuleAux                   // module data that belongs to no key [Module, Streamed]
	RecordKey                         // a key and its value [Name and all fields declared below Name]
	RecordEnd                         // the end of the file [Checksum]
	RecordCommand                     // a command to run after the preceding keys have been loaded [Args]
)

// Record is one record of an RDB file. Its slices are valid until the next call to Reader.Next.
type Record struct {
	Kind RecordKind
	DB   uint64 // the currently selected database

	Args     [][]byte
	Aux      []byte // the value of an auxiliary field, or the code of a library
	Keys     uint64
	Expires  uint64
	Slot     uint64
	Module   uint64 // the module type ID
	Checksum uint64 // the verified checksum of the file, or 0 if there is none

	Name    []byte // the name of the key or auxiliary field
	Type    Type
	Expire  int64  // expiry time in Unix ms, or -1
	Idle    int64  // LRU idle time in seconds, or -1
	Freq    int    // LFU counter from 0 to 255, or -1
	NoEvict bool   // the key is exempt from eviction
	Size    uint64 // size of the record in the file, in bytes; not set if Streamed

	// Raw is the encoded value, to be passed to a Decoder. ValueAt is its offset in the file.
	Raw     []byte
	ValueAt int64
	// Streamed is true if the value is too large to buffer. Reader.Value then decodes it as it is read.
	Streamed bool

	// the file's hash templates (shared lists of field names), set only if the value refers to one; immutable
	templates templates
}

// annotate adds the record's key and type to err if it is an *Error.
func (r *Record) annotate(err error) error {
	if e, ok := err.(*Error); ok {
		e.Doing = DoingReadValue
		e.HasKey = true
		e.Key = string(r.Name)
		e.Type = r.Type
	}
	return err
}

// Batch holds copies of keys and their undecoded values, for transfer to another goroutine. The zero value is an empty
// batch.
type Batch struct {
	records []batchEntry
	bytes   []byte
}

// batchEntry is a record in a Batch. It stores offsets instead of slices, because Batch.bytes may be reallocated.
type batchEntry struct {
	record    Record
	name, raw int
}

// Add adds a copy of a key record, whose Streamed field must be false.
func (b *Batch) Add(r *Record) {
	c := batchEntry{record: *r, name: len(b.bytes), raw: len(b.bytes) + len(r.Name)}
	b.bytes = append(append(b.bytes, r.Name...), r.Raw...)
	b.records = append(b.records, c)
}

// Len returns the number of keys.
func (b *Batch) Len() int { return len(b.records) }

// Bytes returns the total size of all names and values.
func (b *Batch) Bytes() int { return len(b.bytes) }

// Record returns the record of key i, where 0 <= i < Len. The record is valid until Add, Record or Reset is called.
func (b *Batch) Record(i int) *Record {
	c := &b.records[i]
	r := &c.record
	end := c.raw + len(r.Raw)
	r.Name, r.Raw = b.bytes[c.name:c.raw:c.raw], b.bytes[c.raw:end:end]
	return r
}

// Reset empties the batch but keeps its memory.
func (b *Batch) Reset() { b.records, b.bytes = b.records[:0], b.bytes[:0] }
