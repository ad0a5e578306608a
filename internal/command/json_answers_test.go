package command

import "testing"

// jsonAnswers holds a sequence of commands and their RESP2 replies, starting from an empty keyspace.
var jsonAnswers = []struct{ line, want string }{
	{`JSON.SET doc $.a 1`, `-ERR new objects must be created at the root|`},
	{`JSON.SET doc $ {"a":1,"b":[1,2.5,"x",null,true],"c":{"d":"e"}}`, `+OK|`},
	{`JSON.GET doc`, `$47|{"a":1,"b":[1,2.5,"x",null,true],"c":{"d":"e"}}|`},
	{`JSON.GET doc $.b[0] $.c`, `$32|{"$.b[0]":[1],"$.c":[{"d":"e"}]}|`},
	{`JSON.GET doc .c.d`, `$3|"e"|`},
	{`JSON.GET doc .nosuch`, `-ERR Path does not exist|`},
	{`JSON.GET doc INDENT - NEWLINE | SPACE _ $.c`, `$20|[|-{|--"d":_"e"|-}|]|`},
	{`JSON.GET doc FORMAT EXPAND`, `-ERR FORMAT argument is not supported on RESP2|`},
	{`JSON.GET nokey`, `$-1|`},
	{`JSON.SET doc $.new [] XX`, `$-1|`},
	{`JSON.SET doc $.new [] NX`, `+OK|`},
	{`JSON.SET doc $.new {} NX`, `$-1|`},
	{`JSON.SET doc $..nosuch 1`, `-Err wrong static path|`},
	{`JSON.SET doc $.b[9] 1`, `-ERR array index out of range|`},
	{`JSON.SET doc $.a {`, `-EOF while parsing an object at line 1 column 1|`},
	{`JSON.SET doc $.a 1 FPHA`, `-ERR wrong number of arguments for 'json.set' command|`},
	{`JSON.SET doc $.a 1,000`, `-trailing characters at line 1 column 2|`},
	{`JSON.CLEAR doc $ $.a`, `-ERR wrong number of arguments for 'json.clear' command|`},
	{`JSON.TYPE doc $.*`, `*4|$7|integer|$5|array|$6|object|$5|array|`},
	{`JSON.TYPE doc .b`, `$5|array|`},
	{`JSON.OBJKEYS doc .c`, `*1|$1|d|`},
	{`JSON.OBJLEN doc $`, `*1|:4|`},
	{`JSON.OBJLEN nokey $`, `-ERR Path does not exist or not an object|`},
	{`JSON.STRLEN doc .c.d`, `:1|`},
	{`JSON.STRLEN doc .a`, `-WRONGTYPE wrong type of path value - expected string|`},
	{`JSON.ARRLEN doc $..*`, `*10|$-1|:5|$-1|:0|$-1|$-1|$-1|$-1|$-1|$-1|`},
	{`JSON.ARRINDEX doc $.b "x"`, `*1|:2|`},
	{`JSON.ARRINDEX doc .b 7`, `:-1|`},
	{`JSON.ARRAPPEND doc .b 1 2`, `:7|`},
	{`JSON.ARRAPPEND doc $.* 0`, `*4|$-1|:8|$-1|:1|`},
	{`JSON.ARRINSERT doc $.b 1 {"a":1}`, `*1|:9|`},
	{`JSON.ARRINSERT doc $..* 5 1`, `-ERR index out of bounds|`},
	{`JSON.ARRPOP doc $.b 1`, `*1|$7|{"a":1}|`},
	{`JSON.ARRPOP doc .new`, `$1|0|`},
	{`JSON.ARRPOP doc .new`, `$-1|`},
	{`JSON.ARRTRIM doc .b 1 2`, `:2|`},
	{`JSON.GET doc .b`, `$9|[2.5,"x"]|`},
	{`JSON.NUMINCRBY doc .a 2`, `$1|3|`},
	{`JSON.NUMINCRBY doc $.* 0.5`, `$20|[3.5,null,null,null]|`},
	{`JSON.NUMMULTBY doc .a 2`, `$3|7.0|`},
	{`JSON.NUMPOWBY doc .a 2`, `$4|49.0|`},
	{`JSON.NUMINCRBY doc .c 1`, `-ERR Path does not exist or does not contains a number|`},
	{`JSON.STRAPPEND doc .c.d "f"`, `:2|`},
	{`JSON.STRAPPEND doc .c.d 1`, `-WRONGTYPE wrong type of path value - expected string|`},
	{`JSON.SET doc $.t true`, `+OK|`},
	{`JSON.TOGGLE doc .t`, `$5|false|`},
	{`JSON.TOGGLE doc $.*`, `*5|$-1|$-1|$-1|$-1|:1|`},
	{`JSON.MERGE doc $.c {"d":null,"x":{"y":1}}`, `+OK|`},
	{`JSON.RESP doc .c`, `*3|+{|$1|x|*3|+{|$1|y|:1|`},
	{`JSON.CLEAR doc $.c.x`, `:1|`},
	{`JSON.DEL doc $..x`, `:1|`},
	{`JSON.FORGET doc .nosuch`, `:0|`},
	{`JSON.GET doc`, `$49|{"a":49.0,"b":[2.5,"x"],"c":{},"new":[],"t":true}|`},
	{`JSON.MSET one $ 1 two $ [2]`, `+OK|`},
	{`JSON.MSET one $ 3 two $..a 4`, `-Err wrong static path|`},
	{`JSON.MGET one two nokey .`, `*3|$1|1|$3|[2]|$-1|`},
	{`JSON.DEBUG MEMORY one`, `:1|`},
	{`JSON.DEBUG FOO`, "-ERR unknown subcommand - try `JSON.DEBUG HELP`|"},
	{`SET str x`, `+OK|`},
	{`JSON.GET str`, `-Existing key has wrong Redis type|`},
	{`JSON.DEL str`, `-Existing key has wrong Redis type|`},
	{`APPEND one x`, `-WRONGTYPE Operation against a key holding the wrong kind of value|`},
	{`TYPE one`, `+ReJSON-RL|`},
	{`JSON.SET one $ 5 PX 100000`, `+OK|`},
	{`PERSIST one`, `:1|`},
	{`COPY doc copy`, `:1|`},
	{`JSON.DEL copy`, `:1|`},
	{`EXISTS copy`, `:0|`},
	{`JSON.SET deep $ [[1]]`, `+OK|`},
	{`JSON.DEL deep $[0]`, `:1|`},
	{`EXISTS deep`, `:0|`},
}

// A master accepts FORMAT from a RESP3 client, and its replicas and the AOF loader run the command in RESP2.
func TestJSONArrPopWithFormatIsReplayed(t *testing.T) {
	r := newRunner(t)
	r.want("JSON.SET doc $ [1,2]", "+OK|")
	r.want("JSON.ARRPOP doc FORMAT EXPAND $", "-"+errJSONFormat2+"|")
	r.c.MustObey = true
	r.want("JSON.ARRPOP doc FORMAT EXPAND $", "*1|:2|")
	r.want("JSON.GET doc", "$3|[1]|")
}
