package search

import "math"

// ShardCorrections is the result of Spellcheck on one shard of a cluster.
type ShardCorrections struct {
	Documents   int // number of live documents in the shard's index
	Corrections []Correction
	Known       bool
}

// MergeCorrections combines the results of all shards into the result that Spellcheck would return for a single index
// with all their documents.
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
