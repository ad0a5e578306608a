package json

import (
	"vermilion/internal/storage/object"
)

// Type is the data type of documents. In files a document is its text, as RedisJSON writes it since its version 2.
var Type = object.Type{
	Version: 3,
	Save:    func(value []byte, to object.Writer) { to.Text(Value(value).AppendText(nil, &Layout{})) },
	Load:    load,
}

func load(from object.Reader, version int) ([]byte, error) {
	var text []byte
	var err error
	if version < 2 {
		text, err = appendNode(nil, from, AnyDepth)
	} else {
		text, err = from.Text()
	}
	if err != nil {
		return nil, err
	}
	return Parse(nil, text, AnyDepth)
}
