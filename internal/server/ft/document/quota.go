package document

import (
	"errors"

	"vermilion/internal/types/json"
)

// Many fields of a schema may refer to the same value, and a JSONPath with unions can match one value many times. So
// the data extracted for indexing could be far larger than the document. A quota limits it to a multiple of the
// document's size. Both sizes are computed from the document's contents alone, not from the configuration or the memory
// layout, so all servers accept the same documents.
const (
	quotaBase   = 1 << 20 // bytes that may be extracted from any document
	quotaFactor = 8       // additional allowance, as a multiple of the document's size
	valueWeight = 8       // bytes charged for each value in addition to its text
)

var errQuota = errors.New("SEARCH_LIMIT_OVER The document is too large for this index: its fields repeat the same " +
	"values too often")

// quota counts the bytes extracted from one document. The zero value is the quota of an empty document.
type quota struct {
	charged, size int
	unmeasured    json.Value // a JSON document not yet added to q.size; measured only if quotaBase is exceeded
}

// addSize adds a string value to the size of the document.
func (q *quota) addSize(text []byte) { q.size += valueWeight + len(text) }

// charge counts numValues extracted values, whose strings have textBytes bytes in total. It returns errQuota if the
// quota is exceeded.
func (q *quota) charge(numValues, textBytes int) error {
	q.charged += numValues*valueWeight + textBytes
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

// jsonSize returns the size of a JSON value for the purposes of a quota.
func jsonSize(v json.Value) int {
	size := valueWeight + textLen(v)
	it := v.Elements()
	for it.Next() {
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
