package cli

import (
	"fmt"
	"io"
)

// usage prints the usage text, to standard output if status is 0 and otherwise to standard error. It returns an
// exitError with that status.
func (c *CLI) usage(status int) error {
	to := io.Writer(c.out)
	if status != 0 {
		to = c.stderr
	}
	fmt.Fprintf(to, "redis-cli %s\n\nUsage: redis-cli [OPTIONS] [cmd [arg [arg ...]]]\n%s", version, usageText)
	return &exitError{status: status}
}

// printGeneralHelp implements "help" without a topic.
func (c *CLI) printGeneralHelp() {
	fmt.Fprintf(c.out, `redis-cli %s
Help on commands:
      "help @<group>"    the commands of a group
      "help <command>"   one command
      "help" and Tab     all topics in turn
      "quit"             leaves redis-cli

Preferences, also one a line in ~/.redisclirc:
      ":set hints"       shows arguments while you type
      ":set nohints"     does not
      ":set warnings"    asks before KEYS and FLUSHALL on many keys
      ":set nowarnings"  does not
`, version)
}

const usageText = `
Where to connect
  -h <host>          host name or address (127.0.0.1)
  -p <port>          port (6379)
  -s <path>          unix socket, instead of host and port
  -t <seconds>       give up connecting after that time (0.5 is fine)
  -4, -6             try IPv4, IPv6 addresses first
  --mptcp            connect by several network paths at once
  --name <name>      name of the connection in CLIENT LIST
  -u <uri>           redis://user:password@host:port/db, rediss:// for TLS;
                     valkey:// and valkeys:// are the same
  -n <db>            number of the database
  -a <password>      password; safer in the environment variable REDISCLI_AUTH,
                     which -a overrides
  --pass <password>  the same as -a
  --user <name>      user of the password
  --askpass          read the password from the terminal, whatever else says
  --no-auth-warning  do not warn about a password on the command line
  --tls              encrypt the connection
  --sni <name>       server name to ask for
  --cacert <file>    certificates of the authorities to trust (the system's)
  --cacertdir <dir>  directory of such certificates
  --cert <file>      our certificate
  --key <file>       its private key
  --insecure         do not verify the server's certificate
  --tls-ciphers <list>       ciphers of TLS 1.2, separated by colons
  --tls-ciphersuites <list>  cipher suites of TLS 1.3

How to send
  -r <n>             send the command n times; for ever if negative
  -i <seconds>       pause between repetitions (0.1 is fine), between steps of
                     --scan and --stat, and after 100 steps of --bigkeys,
                     --memkeys, --keystats and --hotkeys
  -2, -3             speak RESP2, RESP3
  -c                 follow the redirections of a cluster, MOVED and ASK
  -e                 an error reply goes to stderr and makes the status 1
  -x                 standard input is the last argument
  -X <tag>           standard input takes the place of argument <tag>
  --quoted-input     arguments are quoted strings: "\x00" is a zero byte

How to print
  --raw              replies as they are (the default unless on a terminal)
  --no-raw           replies formatted for people, even into a pipe or file
  --csv              as CSV
  --json             as JSON (with RESP3, unless -2 is given)
  --quoted-json      as JSON of ASCII characters only
  -d <delimiter>     between the elements of a raw reply (newline)
  -D <delimiter>     after each raw reply (newline)
  --show-pushes <yn> print messages that the server sends unasked (y on a
                     terminal)

Instead of a command
  --eval <file> [key ...] [, arg ...]
                     run a Lua script
  --ldb              with --eval: in the server's debugger
  --ldb-sync-mode    the same, with the server stopped, and changes kept
  --scan             print all keys
  --pattern <glob>   which keys --scan, --bigkeys and the like look at (*)
  --quoted-pattern <glob>
                     the same as a quoted string
  --count <n>        how many keys they ask for at once (10)
  --bigkeys          find the keys with most elements
  --memkeys          find the keys that take most memory
  --memkeys-samples <n>
                     the same, looking at n elements of each key
  --keystats         both, and how sizes and names' lengths are distributed
  --keystats-samples <n>
                     the same, looking at n elements of each key; 0: all
  --top <n>          how many of the biggest keys --keystats lists (10)
  --cursor <n>       where --keystats begins: the cursor at which it was ended
  --hotkeys          find the keys used most; needs an LFU maxmemory-policy
  --hotkeys-count <n>
                     the same, so many keys (16)
  --stat             print a line on the server's load every second
  --latency          measure the time of PING: for ever on a terminal, else
                     for a second or -i
  --latency-history  the same, with a new line every 15 seconds or -i
  --latency-dist     the same as a spectrum of colours
  --mono             in shades of grey
  --intrinsic-latency <seconds>
                     measure how long this machine lets a program wait
  --lru-test <keys>  simulate a cache: a fifth of the keys gets most requests
  --pipe             send the protocol on standard input as fast as possible
  --pipe-timeout <s> how long --pipe waits for the last reply (30); 0: for ever
  --rdb <file>       fetch a snapshot; - is standard output
  --functions-rdb <file>
                     fetch a snapshot of the functions only
  --replica          print what a master sends to its replicas
  --cluster <command> [args ...]
                     create, check, mend and change a cluster: --cluster help
  --by <load>        with --cluster rebalance: even out cpu, memory, network or
                     keys instead of the number of slots; also --cluster-by

  --verbose          with --cluster rebalance: print how many slots are moved
                     from or to each master
  --help             print this
  --version          print the version

Examples
  redis-cli -x set license < LICENSE
  redis-cli -D "" dump k | redis-cli -X value restore k2 0 value replace
  redis-cli -r 60 -i 1 info memory | grep used_memory_human
  redis-cli --quoted-input get '"binary\x00key"'
  redis-cli --eval count.lua users , 2024
  redis-cli --scan --pattern 'user:*'

Without a command and a mode, redis-cli reads commands from standard input.
On a terminal, type "help".
`
