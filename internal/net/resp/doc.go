// Package resp speaks the Redis protocol, RESP2 and RESP3. It knows bytes and nothing of commands,
// connections or keys, so the server, its links to other servers and every client tool share it.
//
//	           requests                                          replies
//	client  AppendCommand ──▶ *2 $3 GET $1 k ──▶ Parser ─▶ args
//	        Reader ◀── $5 hello  or  , # % ~ > | … ◀───── Writer ─▶ Buf        server
//	          └▶ Value
//
// # Requests: Parser
//
// A request is an array of bulk strings, or one line of words (an "inline command", as typed into telnet). Arguments
// are not copied, save quoted words of a line: they are slices of the caller's read buffer.
//
//	buf   * 3 \r \n $ 3 \r \n S E T \r \n $ 1 \r \n k \r \n $ 9 \r \n h a l
//	      0         4         └─args[0]─┘           └           ▲           ▲
//	                                                           pos       len(buf)
//
// Commands that lie whole in the buffer, which are nearly all, are found by Cut in one pass that keeps no state. For
// what it leaves, Parser remembers where it stopped and which arguments it has, as offsets from the command's first
// byte, because the buffer will have grown and often moved before the next call. No byte is parsed more than twice
// however small the pieces are in which a command arrives.
//
// The conditions and texts of protocol errors are Redis 7.0's, including some that surprise:
//
//   - the two bytes after a line's digits and after a bulk are skipped, not checked;
//   - a NUL byte hides the end of a line behind it (Redis searches with C string functions), so such a line
//     ends as "too big ..." once 64 KiB are waiting;
//   - that limit of 64 KiB is looked at only when no end of line is there. Whether a longer inline command
//     passes thus depends on how much of it was read at once, here as in Redis.
//
// # Replies: Writer
//
// A Writer appends to a byte slice, so a reply costs no allocation and no object. Handlers say what they mean
// (a map, a double, a null) and the writer spells it in the connection's protocol version:
//
//	meaning      RESP2                    RESP3
//	null         $-1  (*-1 as an array)   _
//	map of n     *2n                      %n
//	set of n     *n                       ~n
//	push of n    *n                       >n
//	double       $4 1.25                  ,1.25
//	bool         :1 :0                    #t #f
//	big number   $n digits                (digits
//	verbatim     $n text                  =n txt:text
//
// Where a length is known only at the end, Mark remembers the place and SetArray, SetMap or SetSet inserts
// the header there, moving what follows by a few bytes: cheaper than a second buffer, and most such replies
// are small.
//
// Headers and integers below 1024 come from a table of 8-byte words, each holding the digits, the line end
// and its own length, and are written with a single store.
//
// # Replies: Reader
//
// Reader is the other side, for clients and tests: it turns any reply into a tree of Value. It believes no
// length that the peer announces: memory grows with the bytes that really arrived, and ReadLimits bounds it.
package resp
