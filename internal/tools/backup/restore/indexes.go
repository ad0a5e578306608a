package restore

import (
	"strconv"
	"time"

	"vermilion/internal/tools/migrate"
)

// awaitIndexes waits until the server has built its search indexes, and returns their sizes.
func (s *scratch) awaitIndexes() (map[string]migrate.IndexSize, error) {
	names, err := s.client.Do("FT._LIST")
	if err != nil {
		return nil, err
	}
	sizes := map[string]migrate.IndexSize{}
	for _, name := range names.Elems {
		if sizes[name.Str], err = s.awaitIndex(name.Str); err != nil {
			return nil, err
		}
	}
	return sizes, nil
}

func (s *scratch) awaitIndex(name string) (size migrate.IndexSize, _ error) {
	for ; ; time.Sleep(10 * time.Millisecond) {
		info, err := s.client.Do("FT.INFO", name)
		isIndexing := false
		for fields := info.Elems; len(fields) >= 2; fields = fields[2:] {
			switch value := fields[1]; fields[0].Str {
			case "indexing":
				isIndexing = value.Int != 0
			case "num_docs":
				size.Documents = value.Int
			case "total_index_memory_sz_mb":
				megabytes, _ := strconv.ParseFloat(value.Str, 64) // the server is Vermilion
				size.Bytes = int64(megabytes * (1 << 20))
			}
		}
		if err != nil || !isIndexing {
			return size, err
		}
	}
}

// indexSize returns the size of a search index in all parts together.
func (j *job) indexSize(name string) (sum migrate.IndexSize) {
	for _, p := range j.parts {
		sum.Bytes += p.indexes[name].Bytes
		sum.Documents += p.indexes[name].Documents
	}
	return sum
}
