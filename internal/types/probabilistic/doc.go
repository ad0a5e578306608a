// Package probabilistic implements the probabilistic data types of RedisBloom:
//   - [Bloom] and [Cuckoo], the filters of the BF.* and CF.* commands, test whether an item was added.
//   - [CountMin], the sketch of the CMS.* commands, estimates how often an item was added.
//   - [TopK], the sketch of the TOPK.* commands, finds the most frequent items.
//   - [TDigest], the sketch of the TDIGEST.* commands, estimates quantiles.
//
// Each value is one block of bytes; see package object. The hash functions and the data layouts match RedisBloom, so
// that values can be exchanged with Redis.
package probabilistic
