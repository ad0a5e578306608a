package search

import "math"

// ShardCorrections is what an index with a part of all documents says of a word: the results of Correct.
type ShardCorrections struct {
	Documents   int // that the index has
	Corrections []Correction
	Known       bool
}

// MergeCorrections returns what Correct would say if one index had the documents of all.
func MergeCorrections(shards []ShardCorrections) (found []Correction, known bool) {
	documents, docFreqs, at := 0, []float64(nil), map[string]int{}
	for _, shard := range shards {
		known = known || shard.Known
		documents += shard.Documents
		for _, c := range shard.Corrections {
			i, ok := at[c.Text]
			if !ok {
				i = len(found)
				at[c.Text] = i
				found, docFreqs = append(found, Correction{Text: c.Text}), append(docFreqs, 0)
			}
			docFreqs[i] += math.Round(c.Score * float64(shard.Documents))
		}
	}
	if known {
		return nil, true
	}
	for i := range found {
		if documents != 0 {
			found[i].Score = docFreqs[i] / float64(documents)
		}
	}
	sortCorrections(found)
	return found, false
}
