package search

import "math"

// ShardCorrections is what an index with a part of all documents says of a word: the results of Correct.
type ShardCorrections struct {
	Documents   int // that the index has
	Corrections []Correction
	Known       bool
}

// MergeCorrections returns what Correct would say if one index had the documents of all.
func MergeCorrections(shares []ShardCorrections) (found []Correction, known bool) {
	all, with, at := 0, []float64(nil), map[string]int{}
	for _, share := range shares {
		known = known || share.Known
		all += share.Documents
		for _, c := range share.Corrections {
			i, ok := at[c.Text]
			if !ok {
				i = len(found)
				at[c.Text] = i
				found, with = append(found, Correction{Text: c.Text}), append(with, 0)
			}
			with[i] += math.Round(c.Score * float64(share.Documents))
		}
	}
	if known {
		return nil, true
	}
	for i := range found {
		if all != 0 {
			found[i].Score = with[i] / float64(all)
		}
	}
	rank(found)
	return found, false
}
