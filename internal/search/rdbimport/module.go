package rdbimport

import (
	"errors"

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

// Read returns the search definitions in m, or none if m belongs to another kind of module. If there is an error, the
// definitions before it are still valid.
func Read(m Module) (definitions []string, err error) {
	switch name, version := m.Type(); name {
	case IndexesType:
		return readIndexes(m, version)
	case DictionariesType:
		return readDictionaries(m.Next)
	case valkeySearchType:
		return nil, errors.New("the index definitions of valkey-search are not supported")
	}
	return nil, nil
}
