// Package crc computes the two checksums of Redis.
//
//	CRC64  "Jones": RDB files, DUMP payloads     poly ad93d23594c935a9, bits reflected
//	CRC16  "XMODEM": the cluster's key slots     poly 1021, not reflected
//
// Both start at 0 and are not inverted at the end. (hash/crc64 inverts, and takes tables
// of other polynomials through a slow loop.)
//
// Both are computed by slicing: table[k][x] is the checksum of the byte x followed by k
// zero bytes. Since a CRC is linear, the checksum of eight bytes is the XOR of eight
// look-ups that do not depend on each other, with the state so far XORed into the first
// bytes:
//
//	b0 b1 b2 b3 b4 b5 b6 b7
//	 |  |  |  |  |  |  |  +-- table[0]
//	 |  |  |  |  |  |  +----- table[1]
//	 :  :  :  :  :  :
//	 +----------------------- table[7]
//
// The tables take 16 KiB for CRC64 and 4 KiB for CRC16, and are calculated at start.
//
// By its tables CRC64 takes 1.5 GB in a second. On amd64 long texts are summed by multiplication instead, at 10 GB.
package crc
