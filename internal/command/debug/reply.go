package debug

import "vermilion/internal/command"

// Error implements DEBUG ERROR text. It replies with the text as an error, with line breaks replaced by spaces. The
// reply is not counted in the error statistics.
func Error(c *command.Ctx) {
	c.Buf = append(c.Buf, '-')
	for _, b := range c.Args[2] {
		if b == '\r' || b == '\n' {
			b = ' '
		}
		c.Buf = append(c.Buf, b)
	}
	c.Buf = append(c.Buf, "\r\n"...)
}

// Protocol implements DEBUG PROTOCOL type, which sends a sample reply of the given RESP type.
func Protocol(c *command.Ctx) {
	switch {
	case c.Is(2, "string"):
		c.BulkString("Hello World")
	case c.Is(2, "integer"):
		c.Int(12345)
	case c.Is(2, "double"):
		c.Double(3.141)
	case c.Is(2, "bignum"):
		c.BigNumber("1234567999999999999999999999999999999")
	case c.Is(2, "null"):
		c.Null()
	case c.Is(2, "array"):
		c.Array(3)
		writeThree(c)
	case c.Is(2, "set"):
		c.Set(3)
		writeThree(c)
	case c.Is(2, "map"):
		c.Map(3)
		for i := range int64(3) {
			c.Int(i)
			c.Bool(i == 1)
		}
	case c.Is(2, "attrib"):
		if c.Proto == 3 {
			c.Attr(1)
			c.BulkString("key-popularity")
			c.Array(2)
			c.BulkString("key:123")
			c.Int(90)
		}
		c.BulkString("Some real reply following the attribute")
	case c.Is(2, "push"):
		if c.Proto != 3 {
			c.Error("ERR RESP2 is not supported by this command")
			return
		}
		c.BulkString("Some real reply following the push reply")
		c.Push(2) // as in Redis, the push message is sent after the command's own reply
		c.BulkString("server-cpu-usage")
		c.Int(42)
	case c.Is(2, "true"):
		c.Bool(true)
	case c.Is(2, "false"):
		c.Bool(false)
	case c.Is(2, "verbatim"):
		c.Verbatim("txt", []byte("This is a verbatim\nstring"))
	default:
		c.Error("ERR Wrong protocol type name. Please use one of the following: " +
			"string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	}
}

func writeThree(c *command.Ctx) {
	for i := range int64(3) {
		c.Int(i)
	}
}
