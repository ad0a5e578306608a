package document

import (
	"errors"

	"vermilion/internal/types/json"
)

// Many fields of a schema may name the same value, and a path with unions finds one value many times. A quota keeps
// what an index takes from a document in proportion to the document. Both are measured by their contents alone, not by
// the configuration or by their layout in memory, so all servers come to the same result.
const (
	quotaBase   = 1 << 20 // bytes that may be taken from any document
	quotaFactor = 8       // how many times its own size may be taken beyond that
	valueWeight = 8       // bytes that a value counts beside its text
)

var errQuota = errors.New("SEARCH_LIMIT_OVER The document is too large for this index: its fields repeat the same " +
	"values too often")

// quota counts what is taken from one document. The zero value is that of an empty one.
type quota struct {
	charged, size int
	unmeasured    json.Value // a document that is not in size yet; few are large enough to be worth measuring
}

// addSize adds a text to the size of the document.
func (q *quota) addSize(text []byte) { q.size += valueWeight + len(text) }

// charge counts some values with textBytes of text in all, and returns errQuota if they don't fit.
func (q *quota) charge(values, textBytes int) error {
	q.charged += values*valueWeight + textBytes
	if q.charged <= quotaBase {
		return nil
	}
	if q.unmeasured != nil {
		q.size += jsonSize(q.unmeasured)
		q.unmeasured = nil
	}
	if q.charged > quotaBase+quotaFactor*q.size {
		return errQuota
	}
	return nil
}

// jsonSize returns the size of a JSON value as a quota counts it.
func jsonSize(v json.Value) int {
	size := valueWeight + textLen(v)
	for it := v.Elements(); it.Next(); {
		size += len(it.Key) + jsonSize(it.Value)
	}
	return size
}

// textLen returns the length of a string, and 0 for other values.
func textLen(v json.Value) int {
	if v.Kind() != json.String {
		return 0
	}
	return len(v.Text())
}
