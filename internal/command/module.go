package command

// Module describes a Redis module whose commands are built into this server.
type Module struct {
	Name    string
	Version int64 // reported version, taken from the equivalent Redis module
}

// BuiltIn lists the built-in modules.
var BuiltIn = []Module{{"bf", 80800}, {"timeseries", 80800}, {"ReJSON", 80800}, {"search", 80800}, {"vectorset", 1}}

// ReplyModules replies with a description of modules, in the format of MODULE LIST and HELLO.
func (c *Ctx) ReplyModules(modules []Module) {
	c.Array(len(modules))
	for _, m := range modules {
		c.Map(4)
		c.BulkString("name")
		c.BulkString(m.Name)
		c.BulkString("ver")
		c.Int(m.Version)
		c.BulkString("path")
		c.BulkString("")
		c.BulkString("args")
		c.Array(0)
	}
}
