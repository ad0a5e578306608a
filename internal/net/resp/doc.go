// Package resp implements the Redis serialization protocol, RESP2 and RESP3
// (https://redis.io/docs/latest/develop/reference/protocol-spec/). It has no notion of commands, connections or keys,
// and is shared by the server, its peer connections and all client tools.
//
//	           requests                                          replies
//	client  AppendCommand ──▶ *2 $3 GET $1 k ──▶ Parser ─▶ args
//	        Reader ◀── $5 hello  or  , # % ~ > | … ◀───── Writer ─▶ Buf        server
//	          └▶ Value
//
// # Requests: Parser
//
// A request is an array of bulk strings, or an inline command: one line of words, as typed into telnet. Parsing is
// zero-copy. Arguments are slices of the caller's read buffer, except for quoted words of inline commands.
//
//	buf   * 3 \r \n $ 3 \r \n S E T \r \n $ 1 \r \n k \r \n $ 9 \r \n h a l
//	      0         4         └─args[0]─┘           └           ▲           ▲
//	                                                           pos       len(buf)
//
// Nearly all commands arrive complete, and ParseBatch parses them in one stateless pass. Parser handles the rest
// incrementally. It stores its position and the arguments so far as offsets from the start of the command, because the
// buffer may grow and move between calls. No byte is parsed more than twice, however fragmented the input is.
//
// A length or a bulk string must end with CRLF, as in Valkey; Redis skips those two bytes unseen. Otherwise, protocol
// errors have the same conditions and texts as in Redis 7.0's networking.c, including these quirks:
//
//   - A NUL byte hides any later line ending, because Redis searches with C string functions. Such a line fails with
//     "too big ..." once 64 KiB are buffered.
//   - The 64 KiB limit is checked only when no line ending is buffered. Whether a longer inline command is accepted
//     therefore depends on how much of it was read at once.
//
// # Replies: Writer
//
// A Writer appends replies to a byte slice, without allocating. Handlers write logical types, such as a map, a double
// or a null, and the Writer encodes them for the connection's protocol version:
//
//	type         RESP2                    RESP3
//	null         $-1  (*-1 as an array)   _
//	map of n     *2n                      %n
//	set of n     *n                       ~n
//	push of n    *n                       >n
//	double       $4 1.25                  ,1.25
//	bool         :1 :0                    #t #f
//	big number   $n digits                (digits
//	verbatim     $n text                  =n txt:text
//
// If the length of a reply is not known in advance, Mark records the position, and SetArray, SetMap or SetSet later
// inserts the header there. The insertion moves the elements already written. Most such replies are small, so this is
// cheaper than collecting the elements in a second buffer.
//
// Headers and integers below 1024 come from a table of precomputed 8-byte words and are written with a single store.
//
// # Replies: Reader
//
// Reader, for clients and tests, parses any reply into a tree of Values. It does not trust the lengths that the peer
// announces: memory grows only with the bytes actually received, and ReadLimits bounds it.
package resp
