package rdb

import (
	"encoding/binary"
	"errors"

	"vermilion/internal/base/crc"
)

// footerSize is the size of the footer of a DUMP payload: a two-byte version and an eight-byte CRC-64, both
// little-endian.
const footerSize = 2 + 8

// AppendFooter turns b[start:] into a DUMP payload by appending the footer. b[start:] must hold a type byte followed by
// a value in the given format version.
func AppendFooter(b []byte, start, version int) []byte {
	b = binary.LittleEndian.AppendUint16(b, uint16(version))
	return binary.LittleEndian.AppendUint64(b, crc.CRC64(0, b[start:]))
}

// EndPayload is like AppendFooter for a Writer that has written a type byte and a value to its output. It flushes the
// buffer and returns the first output error.
func (w *Writer) EndPayload(version int) error {
	w.buf = binary.LittleEndian.AppendUint16(w.buf, uint16(version))
	return w.endWithChecksum()
}

// VerifyPayload checks the footer of a DUMP payload. It returns the format version and the payload without its footer.
// It returns ErrPayload if the version is unknown or the checksum is wrong. If noChecksum is true, the checksum is not
// verified.
func VerifyPayload(payload []byte, noChecksum bool) (value []byte, version int, err error) {
	n := len(payload) - footerSize
	if n < 0 {
		return nil, 0, ErrPayload
	}
	version = int(binary.LittleEndian.Uint16(payload[n:]))
	if version != 0 && !isReadableVersion(version) { // Redis accepts version 0, although no server writes it
		return nil, version, ErrPayload
	}
	sum := binary.LittleEndian.Uint64(payload[n+2:])
	if !noChecksum && sum != 0 && sum != crc.CRC64(0, payload[:n+2]) {
		return nil, version, ErrPayload
	}
	return payload[:n], version, nil
}

// PayloadType returns the type of a value returned by VerifyPayload. Any error is an *Error.
func PayloadType(value []byte, version int) (Type, error) {
	if len(value) == 0 {
		return 0, &Error{Reason: ReasonEOF, Doing: DoingReadType}
	}
	t, ok := typeOf(value[0], version)
	if !ok {
		return 0, &Error{Offset: 1, Reason: ReasonType, Doing: DoingReadType, Detail: nameOfUnknown(value[0], version)}
	}
	return t, nil
}

// Payload decodes a value returned by VerifyPayload. As in Redis, trailing bytes are ignored. Any error is either an
// *Error or an error from the Visitor.
func (d *Decoder) Payload(value []byte, version int, v Visitor) error {
	t, err := PayloadType(value, version)
	if err != nil {
		return err
	}
	d.src.reset(value, 0)
	d.src.pos = 1
	d.strict = true
	err = d.value(t, v)
	d.strict = false
	if e, ok := err.(*Error); ok {
		e.Doing, e.Type = DoingReadValue, t
	}
	return err
}

// FunctionPayload returns the FUNCTION DUMP payload for libraries with the given source code.
func FunctionPayload(codes []string, o WriteOptions) []byte {
	w := NewWriter(nil, o)
	for _, code := range codes {
		w.Function([]byte(code))
	}
	return AppendFooter(w.Take(), 0, VersionMin)
}

// Errors returned by ReadFunctions.
var (
	ErrNoFunction  = errors.New("given type is not a function")
	ErrBadFunction = errors.New("failed loading the given functions payload")
)

// ReadFunctions returns the source code of the libraries in a value returned by VerifyPayload.
func ReadFunctions(value []byte) (codes []string, err error) {
	var r Reader
	s := &r.dec.src
	s.reset(value, 0)
	for s.pos < len(value) {
		opcode := value[s.pos]
		s.pos++
		if opcode != opFunction && opcode != opFunctionOld {
			return nil, ErrNoFunction
		}
		if r.function(opcode) != nil {
			return nil, ErrBadFunction
		}
		codes = append(codes, string(r.aux))
	}
	return codes, nil
}
