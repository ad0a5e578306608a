package rdbimport

import (
	"bytes"
	"errors"
	"fmt"

	"vermilion/internal/storage/object"
)

// valkeySearchType is the module type name of valkey-search, which saves aux data only if it has something to define.
const valkeySearchType = "Vk-Search"

// Module is the aux data of one module in an RDB file.
type Module interface {
	object.Reader
	Type() (name string, version int)
	Next() (value []byte, ok bool, err error) // see readDictionaries
}

// ErrUnknownModule means that a module other than a search module has saved data, such as the functions of RedisGears.
var ErrUnknownModule = errors.New("data of an unsupported module")

// Read returns the search definitions in m. If there is an error, the definitions before it are still valid.
func Read(m Module) (definitions []string, err error) {
	switch name, version := m.Type(); name {
	case IndexesType:
		return readIndexes(m, version)
	case DictionariesType:
		return readDictionaries(m.Next)
	case valkeySearchType:
		return nil, errors.New("the index definitions of valkey-search are not supported")
	default:
		return nil, checkEmpty(m, name)
	}
}

// checkEmpty returns ErrUnknownModule unless all fields of m are zero or empty. Modules that are loaded but unused, as
// RedisGraph and RedisGears often are in Redis Stack, save such placeholders.
func checkEmpty(m Module, name string) error {
	for {
		value, ok, err := m.Next()
		if err != nil || !ok {
			return err
		}
		if len(bytes.TrimLeft(value, "\x00")) > 0 {
			return fmt.Errorf("%w (type %s)", ErrUnknownModule, name)
		}
	}
}
