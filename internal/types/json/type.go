package json

import (
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// Type is the data type of JSON documents. In RDB files a document is stored as JSON text, as in RedisJSON 2 and later.
var Type = object.Type{
	Version:   3,
	Save:      func(value []byte, to object.Writer) { to.Text(Value(value).AppendText(nil, &Layout{})) },
	SaveLarge: saveLarge,
	Load:      load,
}

func load(from object.Reader, version int, buf *offheap.Buffer) ([]byte, error) {
	if parts, ok := from.(object.PartReader); ok && version >= 2 {
		return loadParts(parts, buf)
	}
	var text []byte
	var err error
	if version < 2 {
		text, err = appendNode(nil, from, MaxStoredDepth)
	} else {
		text, err = from.Text()
	}
	if err != nil {
		return nil, err
	}
	return Parse(nil, text, MaxStoredDepth)
}
