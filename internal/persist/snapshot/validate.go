package snapshot

import (
	"fmt"

	"vermilion/internal/config"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
)

// A Validator applies the checks of Load to individual values, without a keyspace. It builds each value as Load does
// and then frees it. It is not safe for concurrent use.
type Validator struct {
	arena *arena.Arena
	build builder
}

// NewValidator returns a Validator with the default configuration. Close releases its memory.
func NewValidator() (*Validator, error) {
	a, err := arena.New(arena.Fit(1))
	if err != nil {
		return nil, fmt.Errorf("reserve memory for checking values: %w", err)
	}
	return &Validator{arena: a, build: builder{cfg: config.Defaults()}}, nil
}

// Validate returns the error that Load would report for a value of the given kind, or nil. The callback decodeValue
// passes the value to a visitor, as [rdb.Reader.Value] does.
func (v *Validator) Validate(kind rdb.Kind, decodeValue func(rdb.Visitor) error) error {
	v.build.begin(v.arena, kind)
	defer v.build.drop()
	return decodeValue(&v.build)
}

// Close releases the Validator's memory.
func (v *Validator) Close() error { return v.arena.Release() }

// A KeyError reports that a key in a file cannot be loaded.
type KeyError struct {
	DB  uint64
	Key string
	Err error
}

// Error returns a message that names the key and the defect in its value.
func (e *KeyError) Error() string {
	return fmt.Sprintf("loading key %q of database %d: %v", e.Key, e.DB, e.Err)
}

// Unwrap returns Err.
func (e *KeyError) Unwrap() error { return e.Err }
