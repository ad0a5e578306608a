// Package probabilistic implements the probabilistic data types of RedisBloom. Currently this is the count-min sketch
// of the CMS.* commands (Cormode and Muthukrishnan 2005).
//
// Each value is one block of bytes; see package object. The hash function and the counter layout match RedisBloom, so
// that values can be exchanged with Redis.
package probabilistic
