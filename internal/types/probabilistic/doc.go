// Package probabilistic implements the probabilistic data types of RedisBloom:
//   - [Bloom] and [Cuckoo], the filters of the BF.* and CF.* commands, test whether an item was added.
//   - [CountMin], the sketch of the CMS.* commands, estimates how often an item was added.
//   - [TopK], the sketch of the TOPK.* commands, finds the most frequent items.
//   - [TDigest], the sketch of the TDIGEST.* commands, estimates quantiles.
//
// Each value is one block of bytes; see package object. The hash functions and the data layouts match RedisBloom, so
// that values can be exchanged with Redis.
//
// A Bloom filter that does not scale takes 1.4 bits less per item. One that Redis has created keeps Redis's sizes,
// however small it is. A cuckoo filter's capacity is its number of one-byte slots. A Top-K counter takes 8 bytes, and
// an increment is at most 100,000.
package probabilistic
