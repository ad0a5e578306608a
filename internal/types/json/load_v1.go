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

// appendNode reads one node and appends it to b as JSON text. depth is the remaining nesting allowance.
func appendNode(b []byte, from object.Reader, depth int) ([]byte, error) {
	kind, err := from.Uint()
	if err != nil {
		return nil, err
	}
	switch kind {
	case nodeNull:
		return append(b, "null"...), nil
	case nodeString:
		text, err := from.Text()
		return AppendQuoted(b, text), err
	case nodeNumber:
		f, err := from.Float()
		return AppendFloat(b, f), err
	case nodeInteger:
		n, err := from.Int()
		return fmt.Append(b, n), err
	case nodeBool:
		text, err := from.Text()
		return fmt.Append(b, string(text) == "1"), err
	case nodeObject, nodeArray:
		return appendNodes(b, from, kind == nodeObject, depth-1)
	}
	return nil, fmt.Errorf("JSON document has a node of unknown type %d", kind)
}

// appendNodes reads an array, or an object if members is set, and appends it to b as JSON text.
func appendNodes(b []byte, from object.Reader, members bool, depth int) ([]byte, error) {
	n, err := from.Uint()
	if err != nil {
		return nil, err
	}
	if depth < 0 {
		return nil, errors.New("JSON document is nested too deeply")
	}
	ends := "[]"
	if members {
		ends = "{}"
	}
	b = append(b, ends[0])
	for i := range n {
		if i > 0 {
			b = append(b, ',')
		}
		if members {
			if kind, err := from.Uint(); err != nil || kind != nodeMember {
				return nil, errors.Join(err, errors.New("JSON object contains a node that is not a key-value pair"))
			}
			key, err := from.Text()
			if err != nil {
				return nil, err
			}
			b = append(AppendQuoted(b, key), ':')
		}
		if b, err = appendNode(b, from, depth); err != nil {
			return nil, err
		}
	}
	return append(b, ends[1]), nil
}
