package json

import (
	"errors"
	"fmt"

	"vermilion/internal/storage/object"
)

// Node types in the RDB format of RedisJSON 1, which serializes a document node by node.
const (
	nodeNull = 1 << iota
	nodeString
	nodeNumber
	nodeInteger
	nodeBool
	nodeObject
	nodeArray
	nodeMember
)

// appendNode reads one node and appends it to b as JSON text. depth is the number of nesting levels that are still
// allowed.
func appendNode(b []byte, src object.Reader, depth int) ([]byte, error) {
	kind, err := src.Uint()
	if err != nil {
		return nil, err
	}
	switch kind {
	case nodeNull:
		return append(b, "null"...), nil
	case nodeString:
		text, err := src.Text()
		return AppendQuoted(b, text), err
	case nodeNumber:
		f, err := src.Float()
		return AppendFloat(b, f), err
	case nodeInteger:
		n, err := src.Int()
		return fmt.Append(b, n), err
	case nodeBool:
		text, err := src.Text()
		return fmt.Append(b, string(text) == "1"), err
	case nodeObject, nodeArray:
		return appendNodes(b, src, kind == nodeObject, depth-1)
	}
	return nil, fmt.Errorf("JSON document has a node of unknown type %d", kind)
}

// appendNodes reads an array or an object and appends it to b as JSON text.
func appendNodes(b []byte, src object.Reader, isObject bool, depth int) ([]byte, error) {
	n, err := src.Uint()
	if err != nil {
		return nil, err
	}
	if depth < 0 {
		return nil, errors.New("JSON document is nested too deeply")
	}
	ends := "[]"
	if isObject {
		ends = "{}"
	}
	b = append(b, ends[0])
	for i := range n {
		if i > 0 {
			b = append(b, ',')
		}
		if isObject {
			if kind, err := src.Uint(); err != nil || kind != nodeMember {
				return nil, errors.Join(err, errors.New("JSON object contains a node that is not a key-value pair"))
			}
			key, err := src.Text()
			if err != nil {
				return nil, err
			}
			b = append(AppendQuoted(b, key), ':')
		}
		if b, err = appendNode(b, src, depth); err != nil {
			return nil, err
		}
	}
	return append(b, ends[1]), nil
}
