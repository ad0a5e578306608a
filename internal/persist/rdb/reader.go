package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"vermilion/internal/base/formats"
)

// defaultMaxBuffered is the default for ReadOptions.MaxBuffered.
const defaultMaxBuffered = 1 << 20

// ReadOptions configures a Reader. The zero value is suitable for loading.
type ReadOptions struct {
	NoChecksum bool // do not compute or verify the checksum, as with the setting "rdbchecksum no"
	AnyVersion bool // attempt to read unknown format versions, as with the setting "rdb-version-check relaxed"
	// MaxBuffered is the size in bytes of the largest value that is buffered in Record.Raw. A larger value is streamed
	// instead (see Record.Streamed). 0 means 1 MiB. If MaxBuffered is negative, all values are streamed. Next then
	// returns a key without scanning its value, so it is Reader.Value that reports any defect in the value.
	MaxBuffered int
	// MaxBufferedModule replaces a positive MaxBuffered for the values of module types, if it is larger.
	MaxBufferedModule int
	// MaxBufferedStream does the same for streams.
	MaxBufferedStream int
}

// Reader splits an RDB file into records. It is not safe for concurrent use.
type Reader struct {
	dec     Decoder
	opt     ReadOptions
	version int
	rec     Record
	doing   Doing
	started bool
	pending bool  // the value of a streamed record has not been read yet
	err     error // sticky error, returned by all later calls to Next

	compressed    *countingReader // nil unless the file is compressed as a whole
	serverVersion string          // the server that wrote the file, such as "Redis 8.12.0", if known
	name, aux     []byte          // storage for Record.Name and Record.Aux
}

// NewReader returns a Reader for the RDB file that starts at the current position of src. The Reader may read past the
// end of the RDB file; see Rest.
func NewReader(src io.Reader, o ReadOptions) *Reader {
	if o.MaxBuffered == 0 {
		o.MaxBuffered = defaultMaxBuffered
	}
	r := &Reader{opt: o}
	r.dec.src = source{in: src, keepFrom: -1, limit: o.MaxBuffered, noSum: o.NoChecksum}
	r.clearKey()
	return r
}

// Version returns the file's format version. It is valid after the first call to Next.
func (r *Reader) Version() int { return r.version }

// Offset returns the number of bytes parsed so far. For a compressed file, these are decompressed bytes.
func (r *Reader) Offset() int64 { return r.dec.src.offset() }

// Consumed returns the position in the input. It equals Offset, except that for a compressed file it counts the
// compressed bytes read.
func (r *Reader) Consumed() int64 {
	if r.compressed != nil {
		return r.compressed.read
	}
	return r.Offset()
}

// Sanitized returns the number of blobs (listpacks and intsets) that Value has fully validated.
func (r *Reader) Sanitized() int64 { return r.dec.Sanitized }

// Rest returns a reader for the input after the end of the RDB file, such as the commands after an AOF preamble. The
// Reader must not be used afterward.
func (r *Reader) Rest() io.Reader {
	return io.MultiReader(strings.NewReader(string(r.dec.src.buf[r.dec.src.pos:])), r.dec.src.in)
}

// Next returns the next record, which is valid until the following call. If the caller has not read the previous
// record's streamed value, Next skips that value first. After the RecordEnd record, Next returns io.EOF. Any other
// error is an *Error and is returned by all later calls.
func (r *Reader) Next() (*Record, error) {
	if r.err != nil {
		return nil, r.err
	}
	err := r.next()
	if err != nil {
		if e, ok := err.(*Error); ok && !e.HasKey {
			e.Doing = r.doing
		}
		r.err = err
		return nil, err
	}
	if r.rec.Kind == RecordEnd {
		r.err = io.EOF
	}
	return &r.rec, nil
}

func (r *Reader) next() error {
	if !r.started {
		r.started = true
		if err := r.header(); err != nil {
			return err
		}
	}
	if r.pending {
		if err := r.skipValue(); err != nil {
			return err
		}
	}
	if r.rec.Kind == RecordKey {
		r.clearKey()
	}
	r.rec.Streamed, r.rec.Raw = false, nil
	for {
		r.doing = DoingReadType
		start := r.Offset()
		c, err := r.dec.src.byte()
		if err != nil {
			return err
		}
		if c == opEnterpriseHint1 || c == opEnterpriseHint2 {
			if _, err := r.dec.src.number(); err != nil {
				return err
			}
			continue
		}
		done, err := r.opcode(c)
		if err != nil || done {
			return err
		}
		if c < opNoEvict {
			return r.key(c, start)
		}
	}
}

// clearKey resets the attributes that apply to a single key.
func (r *Reader) clearKey() {
	r.rec.Expire = -1
	r.rec.Idle = -1
	r.rec.Freq = -1
	r.rec.NoEvict = false
}

// header reads the magic string and the format version.
func (r *Reader) header() error {
	b, err := r.dec.src.take(headerSize)
	if err == nil && string(b[:len(compressedMagic)]) == compressedMagic {
		if err = r.decompress(); err == nil {
			b, err = r.dec.src.take(headerSize)
		}
	}
	if err != nil {
		return err
	}
	valkey := string(b[:len(valkeyMagic)]) == valkeyMagic
	digits := b[len(redisMagic):]
	if valkey {
		digits = b[len(valkeyMagic):]
	} else if string(b[:len(redisMagic)]) != redisMagic {
		return r.dec.src.fail(ReasonSignature)
	}
	r.version = leadingInt(digits)
	if (!isReadableVersion(r.version) && (!r.opt.AnyVersion || r.version < 1)) ||
		valkey != (r.version >= VersionValkey) {
		return r.dec.src.failText(ReasonVersion, strconv.Itoa(r.version))
	}
	return nil
}

// leadingInt parses a number like C's atoi.
func leadingInt(b []byte) (n int) {
	s := strings.TrimLeft(string(b), " \t\n\v\f\r")
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	for _, c := range []byte(s) {
		if c < '0' || c > '9' {
			break
		}
		n = n*10 + int(c-'0')
	}
	if negative {
		return -n
	}
	return n
}

// opcode reads the data that follows the opcode c, and reports whether that data completes a record. The record is not
// complete if c introduces an attribute of the next key, such as its expiry time. If c is a value's type byte rather
// than an opcode, opcode reads nothing and returns false.
func (r *Reader) opcode(c byte) (done bool, err error) {
	s := &r.dec.src
	switch c {
	case opExpireTimeMs:
		r.doing = DoingReadExpire
		u, err := s.uint64()
		r.rec.Expire = int64(u)
		return false, err
	case opExpireTime:
		r.doing = DoingReadExpire
		b, err := s.take(4)
		if err == nil {
			r.rec.Expire = int64(int32(binary.LittleEndian.Uint32(b))) * 1000
		}
		return false, err
	case opFreq:
		f, err := s.byte()
		r.rec.Freq = int(f)
		return false, err
	case opIdle:
		n, err := s.count()
		r.rec.Idle = int64(n)
		return false, err
	case opAux:
		return true, r.auxField()
	case opSelectDB:
		r.rec.Kind, r.doing = RecordSelectDB, DoingReadLen
		r.rec.DB, err = s.count()
		return true, err
	case opResizeDB:
		r.rec.Kind, r.doing = RecordResizeDB, DoingReadLen
		return true, r.counts(&r.rec.Keys, &r.rec.Expires)
	case opEOF:
		return true, r.end()
	case opModuleAux:
		return true, r.moduleAux()
	case opFunction, opFunctionOld:
		return true, r.function(c)
	}
	return r.newerOpcode(c)
}

// newerOpcode is like opcode for the opcodes added after Redis 7.0.
func (r *Reader) newerOpcode(c byte) (done bool, err error) {
	switch {
	case c == opSlotInfo:
		r.rec.Kind, r.doing = RecordSlotInfo, DoingReadLen
		return true, r.counts(&r.rec.Slot, &r.rec.Keys, &r.rec.Expires)
	case c < opNoEvict:
		return false, nil
	case r.version >= VersionValkey && c == opSlotImport:
		return false, r.slotImport()
	case r.version >= VersionValkey && c == opCommand:
		return true, r.command()
	case r.version >= VersionValkey:
		return false, r.badType(c)
	case c == opTemplate:
		return false, r.template()
	case c == opKeyMeta:
		return false, r.keyMeta()
	}
	r.rec.NoEvict = true // c is opNoEvict, the only remaining opcode
	return false, nil
}

// keyMeta skips the module metadata of the next key. Each entry is four bytes, followed by a module value.
func (r *Reader) keyMeta() error {
	s := &r.dec.src
	return s.skipEach(func() error {
		if err := s.skip(4); err != nil {
			return err
		}
		return s.skipModule(0)
	})
}

func (r *Reader) counts(dst ...*uint64) error {
	for _, p := range dst {
		n, err := r.dec.src.count()
		if err != nil {
			return err
		}
		*p = n
	}
	return nil
}

// slotImport skips Valkey's record of an unfinished slot import. The record consists of a name and a list of slot
// ranges.
func (r *Reader) slotImport() error {
	r.doing = DoingReadLen
	s := &r.dec.src
	if err := s.skipString(); err != nil {
		return err
	}
	n, err := s.count()
	for ; err == nil && n > 0; n-- {
		var first, last uint64
		err = r.counts(&first, &last)
	}
	return err
}

// command reads a RESP-encoded command.
func (r *Reader) command() error {
	r.rec.Kind, r.rec.Args = RecordCommand, nil
	n, err := r.respLength('*')
	for ; err == nil && n > 0; n-- {
		var size uint64
		var arg []byte
		if size, err = r.respLength('$'); err != nil {
			break
		}
		if arg, err = r.dec.src.take(size + 2); err == nil && string(arg[size:]) != "\r\n" {
			err = r.dec.src.fail(ReasonCommand)
		}
		if err == nil {
			r.rec.Args = append(r.rec.Args, bytes.Clone(arg[:size]))
		}
	}
	if err == nil && len(r.rec.Args) == 0 {
		err = r.dec.src.fail(ReasonCommand)
	}
	return err
}

// respLength reads a RESP line that consists of the given prefix and a length.
func (r *Reader) respLength(prefix byte) (size uint64, err error) {
	var line [24]byte
	n := 0
	for ; n < len(line) && (n == 0 || line[n-1] != '\n'); n++ {
		if line[n], err = r.dec.src.byte(); err != nil {
			return 0, err
		}
	}
	digits, ok := bytes.CutSuffix(line[1:n], []byte("\r\n"))
	size, err = strconv.ParseUint(string(digits), 10, 64)
	if line[0] != prefix || !ok || err != nil || size >= lengthMax {
		return 0, r.dec.src.fail(ReasonCommand)
	}
	return size, nil
}

// text reads a string and copies it into *dst.
func (r *Reader) text(dst *[]byte) error {
	defer r.dec.freeTexts()
	b, err := r.dec.str()
	if err == nil {
		*dst = append((*dst)[:0], b...)
	}
	return err
}

func (r *Reader) auxField() error {
	r.rec.Kind, r.doing = RecordAux, DoingReadAux
	err := r.text(&r.name)
	if err == nil {
		err = r.text(&r.aux)
	}
	r.rec.Name, r.rec.Aux = r.name, r.aux
	switch string(r.name) {
	case "redis-ver":
		r.serverVersion = "Redis " + string(r.aux)
	case "valkey-ver":
		r.serverVersion = "Valkey " + string(r.aux)
	case formats.Label:
		if newer := formats.RDB.Check(string(r.aux)); newer != nil && err == nil {
			return r.dec.src.failText(ReasonVersion, fmt.Sprintf("%d: %v", r.version, newer))
		}
	}
	return err
}

func (r *Reader) moduleAux() error {
	r.rec.Kind, r.doing = RecordModuleAux, DoingReadModuleAux
	var opcode, when uint64
	if err := r.counts(&r.rec.Module, &opcode, &when); err != nil {
		return err
	}
	if opcode != moduleUint {
		return r.dec.src.fail(ReasonModuleAux)
	}
	r.rec.Streamed, r.pending = true, true
	return nil
}

// function reads a function library. The release candidates of Redis 7.0 stored the library name and the engine name as
// separate fields instead of in the code's shebang line. For that format, function builds the shebang line from those
// two fields.
func (r *Reader) function(c byte) error {
	r.rec.Kind, r.doing = RecordFunction, DoingReadFunctions
	if c == opFunction {
		err := r.libraryField(&r.aux, "library payload")
		r.rec.Aux = r.aux
		return err
	}
	var name, engine, description, code []byte
	if err := r.libraryField(&name, "library name"); err != nil {
		return err
	}
	if err := r.libraryField(&engine, "engine name"); err != nil {
		return err
	}
	hasDescription, err := r.dec.src.count()
	if err != nil {
		return libraryError(err, "library description indicator")
	}
	if hasDescription != 0 {
		if err := r.libraryField(&description, "library description"); err != nil {
			return err
		}
	}
	if err := r.libraryField(&code, "library blob"); err != nil {
		return err
	}
	r.aux = fmt.Appendf(r.aux[:0], "#!%s name=%s\n%s", engine, name, code)
	r.rec.Aux = r.aux
	return nil
}

func (r *Reader) libraryField(dst *[]byte, fieldName string) error {
	return libraryError(r.text(dst), fieldName)
}

func libraryError(err error, fieldName string) error {
	if e, ok := err.(*Error); ok && e.Reason == ReasonEOF {
		e.Reason, e.Detail = ReasonFunction, "Failed loading "+fieldName
	}
	return err
}

// badType returns the error for an unknown type or opcode. The error names the server that wrote the file, if known.
func (r *Reader) badType(c byte) error {
	e := r.dec.src.failText(ReasonType, nameOfUnknown(c, r.version))
	if r.serverVersion != "" {
		e.Err = errors.New("the file was written by " + r.serverVersion)
	}
	return e
}

// key reads a key and, if the value is small enough, buffers the value in Record.Raw. start is the offset of the type
// byte c.
func (r *Reader) key(c byte, start int64) error {
	s := &r.dec.src
	t, ok := typeOf(c, r.version)
	if !ok {
		return r.badType(c)
	}
	r.rec.Kind, r.rec.Type = RecordKey, t
	r.doing = DoingReadKey
	if err := r.text(&r.name); err != nil {
		if e, ok := err.(*Error); ok {
			e.Type = t
		}
		return err
	}
	r.rec.Name, r.rec.ValueAt = r.name, s.offset()
	if t == TypeHashTemplateRef || t == TypeHashPackTemplateRef {
		r.rec.templates = s.templates
	}
	r.doing = DoingReadValue
	if r.opt.MaxBuffered < 0 {
		r.rec.Streamed, r.pending = true, true
		return nil
	}
	s.keepFrom, s.limit = s.pos, r.opt.MaxBuffered
	if t == TypeModule2 {
		s.limit = max(s.limit, r.opt.MaxBufferedModule)
	}
	if r.rec.Type.Kind() == KindStream {
		s.limit = max(s.limit, r.opt.MaxBufferedStream)
	}
	err := s.skipValue(t)
	from := s.keepFrom
	s.keepFrom = -1
	if errors.Is(err, errTooLarge) {
		s.pos = from
		r.rec.Streamed, r.pending = true, true
		return nil
	}
	if err != nil {
		return r.rec.annotate(err)
	}
	r.rec.Raw = s.buf[from:s.pos:s.pos]
	r.rec.Size = uint64(s.offset() - start)
	return nil
}

// Value decodes the value of the record that Next has just returned. A streamed value is decoded as it is read from the
// input. Any other value is decoded from Record.Raw.
func (r *Reader) Value(v Visitor) error {
	if r.rec.Kind == RecordKey && !r.rec.Streamed {
		var d Decoder
		err := d.Record(&r.rec, v)
		r.dec.Sanitized += d.Sanitized
		return err
	}
	if !r.pending {
		return nil
	}
	r.pending = false
	if r.rec.Kind == RecordModuleAux {
		return r.setStickyError(r.moduleError(r.dec.src.skipModule(r.rec.Module)))
	}
	err := r.rec.annotate(r.dec.value(r.rec.Type, v))
	if errors.Is(err, ReasonEmptyKey) {
		return err // the empty value has been consumed completely, so reading can continue
	}
	return r.setStickyError(err)
}

// ModuleAux calls fn to consume the data of a RecordModuleAux record, and then skips any unread fields.
func (r *Reader) ModuleAux(fn func(m *Module)) error {
	defer r.dec.freeTexts()
	r.pending = false
	m := &Module{id: r.rec.Module, d: &r.dec}
	fn(m)
	if m.ended {
		return nil
	}
	return r.setStickyError(r.moduleError(r.dec.src.skipModule(m.id)))
}

// setStickyError records err as the Reader's sticky error, unless one is already set, and returns err.
func (r *Reader) setStickyError(err error) error {
	if err != nil && r.err == nil {
		r.err = err
	}
	return err
}

func (r *Reader) moduleError(err error) error {
	if e, ok := err.(*Error); ok {
		e.Doing = DoingReadModuleAux
	}
	return err
}

// skipValue skips a streamed value that the caller of Next did not read.
func (r *Reader) skipValue() error {
	r.pending = false
	if r.rec.Kind == RecordModuleAux {
		return r.moduleError(r.dec.src.skipModule(r.rec.Module))
	}
	return r.rec.annotate(r.dec.src.skipValue(r.rec.Type))
}

// end reads and verifies the checksum at the end of the file.
func (r *Reader) end() error {
	r.rec.Kind = RecordEnd
	r.rec.Checksum = 0
	r.doing = DoingChecksum
	if r.version < 5 {
		return nil
	}
	s := &r.dec.src
	s.addSum(s.pos)
	computed := s.sum
	stored, err := s.uint64()
	if err != nil {
		return err
	}
	if r.compressed != nil {
		// io.Copy would call the lz4 reader's WriteTo, which works only at the start of the stream, so hide that method
		rest := struct{ io.Reader }{s.in}
		if _, err := io.Copy(io.Discard, rest); err != nil {
			return s.readError(err)
		}
	}
	if r.opt.NoChecksum {
		return nil
	}
	if stored != 0 && stored != computed {
		return s.fail(ReasonChecksum)
	}
	r.rec.Checksum = stored
	return nil
}

// PeekAux returns the auxiliary fields at the start of an RDB file, as far as they are in head, its first bytes.
func PeekAux(head []byte) map[string]string {
	fields := map[string]string{}
	r := NewReader(bytes.NewReader(head), ReadOptions{})
	for {
		record, err := r.Next()
		if err != nil || record.Kind != RecordAux {
			return fields
		}
		fields[string(record.Name)] = string(record.Aux)
	}
}
