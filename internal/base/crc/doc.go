// Package crc computes the two checksums that Redis uses (crc64.c and crc16.c).
//
//	CRC64  "Jones": RDB files, DUMP payloads     poly ad93d23594c935a9, bits reflected
//	CRC16  "XMODEM": cluster hash slots          poly 1021, not reflected
//
// Both start at 0 and have no final inversion. Package hash/crc64 is not used, because it inverts the checksum and is
// slow for custom polynomials.
//
// Both use the slicing-by-8 algorithm, in which table[k][x] is the checksum of byte x followed by k zero bytes. A CRC
// is linear, so the checksum of eight bytes is the XOR of eight independent lookups, after the previous state has been
// XORed into the first bytes:
//
//	b0 b1 b2 b3 b4 b5 b6 b7
//	 |  |  |  |  |  |  |  +-- table[0]
//	 |  |  |  |  |  |  +----- table[1]
//	 :  :  :  :  :  :
//	 +----------------------- table[7]
//
// The tables take 16 KiB for CRC64 and 4 KiB for CRC16, and are computed at startup.
//
// Table-driven CRC64 runs at 1.5 GB/s. On amd64, long inputs use carry-less multiplication instead, at 10 GB/s.
package crc
