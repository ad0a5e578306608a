// Package num parses and formats numbers exactly as Redis does (util.c).
//
// Redis stores numbers as text on the wire and in strings, and the exact text determines whether a value is an integer.
// Parsing and formatting are therefore visible behavior, and are defined only here:
//
//	text                         parsed by         formatted by
//	integers: string values,     ParseInt          AppendInt, Len
//	  listpack and intset
//	unsigned: stream IDs         ParseUint         AppendUint
//	doubles: scores, GEO,        ParseFloat        AppendDouble (replies, listpacks; see also FloatInt)
//	  timeouts                                     AppendShortest (AOF, DEBUG DIGEST)
//	long doubles: INCRBYFLOAT,   ParseLongDouble   LongDouble.AppendHuman
//	  HINCRBYFLOAT
//	memory sizes: "1gb"          ParseMemory       AppendHumanBytes (INFO's *_human)
//
// ParseInt accepts only the canonical form of an integer. The string "17" can thus be stored as a number, but "017"
// cannot.
//
// Doubles and long doubles follow strtod and strtold of glibc on x86-64: decimal and hexadecimal floats,
// case-insensitive "inf" and "infinity", correct rounding, and no locale. In addition, Redis rejects leading or
// trailing characters, NaN, overflow, and underflow to zero.
//
// # Long doubles
//
// INCRBYFLOAT and HINCRBYFLOAT compute in the x87 80-bit extended format. Its 64-bit mantissa is visible in replies
// (0.1 + 0.2 is 0.3, not 0.30000000000000004), so [LongDouble] emulates it in software:
//
//	value = mant * 2^exp      mant: 64 bits, top bit set unless zero or denormal
//	                          exp:  -16445 .. 16320
//
// Every operation computes an exact result of up to 128 bits plus a sticky bit, and rounds it once, half to even.
// Decimals with up to 19 digits and a scale of up to 10^27 are converted without allocation, because 5^27 fits in 64
// bits. Longer ones use math/big integers, also exactly. big.Float is not used for parsing, because it does not
// guarantee correct rounding of decimals and has no denormals.
package num
