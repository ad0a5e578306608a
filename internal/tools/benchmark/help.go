package benchmark

// help is the text that --help prints.
const help = `Usage: redis-benchmark [OPTIONS] [COMMAND ARGS...]
       redis-benchmark [OPTIONS] [N] COMMAND ARGS... ';' [N] COMMAND ARGS... ...

In a sequence of commands, N is an optional repeat count. -P counts whole
sequences, and -n counts single commands. Defaults are in parentheses.

Server:
 -h <hostname>      Host (127.0.0.1)
 -p <port>          Port (6379)
 -s <socket>        Unix socket; overrides host and port
 -u <uri>           redis://[[user:]password@]host[:port][/db], rediss:// for TLS
 -a <password>      Password for AUTH
 --password-file <file>
                    Read the password from a file
 --user <username>  User for AUTH; requires -a
 --dbnum <db>       Database to SELECT (0)
 -3                 Use RESP3
 --cluster          Spread the load over the masters of a cluster. Keys in a
                    custom command must contain {tag}
 --rfr <which>      With --cluster, read from replicas: no (masters only),
                    yes (replicas only) or all. Replicas reject writes
 --enable-tracking  Send CLIENT TRACKING on for each connection

Load:
 -c <clients>       Number of connections (50)
 -n <requests>      Requests per test (100000)
 --duration <sec>   Run each test for this many seconds, instead of -n
 --warmup <sec>     Warm up for this many seconds before measuring each test
 --rps <n>          Send at most n requests per second (0: no limit)
 -P <numreq>        Pipeline depth (1)
 --threads <num>    Number of threads, each with its own event loop
 -k <boolean>       1: keep connections alive; 0: reconnect for each request (1)
 -d <size>          Value size in bytes (3). With -d, __data__ in a custom
                    command is also replaced by a value
 -r <keyspacelen>   Replace each __rand_int__ with a random 12-digit number
                    below keyspacelen. The built-in tests use it in keys,
                    members and scores; without -r they use a single key.
                    __rand_1st__ to __rand_9th__ are similar, but each keeps
                    its value throughout a command
 --sequential       Count up from 0 instead of using random numbers; each of
                    the ten placeholders has its own counter
 --seed <num>       Seed for the random numbers, for reproducible runs
 -t <tests>         Comma-separated tests to run, such as ping,set,lrange
 -l                 Repeat the tests forever
 -I                 Open idle connections and wait
 -x                 Read the command's last argument from standard input
 -e                 Ignored; errors always end the run

Extensions (not in Redis):
 --mix <weight>:<command>
                    Mixed workload; give one --mix per command. The command is
                    a test name or a quoted command line, which may contain
                    __rand_int__ and __data__
 --keys <shape>     Key distribution for -r: uniform, zipf[:THETA] or
                    gaussian[:SIGMA]. THETA is between 0 and 1 (0.99); SIGMA
                    is a fraction of the key space (0.1)
 --value-size <n>[-<m>]
                    Value size in bytes, or a range for random sizes
 --rate <n>         Send n requests per second on a fixed schedule. Latency is
                    measured from each request's scheduled time
 --compare <host:port>
                    Also benchmark this server, alternately, and print ratios
 --rounds <n>       Number of rounds per server for --compare (3)

Output:
 -q                 One line per test
 --csv              CSV output
 --json             One JSON object per test, one per line
 --precision <n>    Significant figures of latencies, 1 to 4 (3)

TLS:
 --tls              Connect with TLS
 --sni <host>       Server name for TLS SNI
 --cacert <file>    CA certificate file (the system's CAs)
 --cacertdir <dir>  Directory of CA certificates
 --insecure         Do not verify the server's certificate
 --cert <file>      Client certificate
 --key <file>       Client private key
 --tls-ciphers <list>       TLS 1.2 ciphers, separated by colons
 --tls-ciphersuites <list>  TLS 1.3 cipher suites, separated by colons

 --help             Print this help
 --version, -v      Print the version

Examples:
   $ redis-benchmark
   $ redis-benchmark -h 192.168.1.1 -c 20 -n 1000000 -t set,get -P 16 -q
   $ redis-benchmark -r 10000 lpush mylist __rand_int__
   $ redis-benchmark -r 10000 -d 100 set k:__rand_1st__ __data__ ';' 9 get k:__rand_1st__
   $ redis-benchmark -r 1000000 --keys zipf --mix 9:get --mix 1:set
   $ redis-benchmark -t get --rate 50000 --json
   $ redis-benchmark -t set,get --compare 127.0.0.1:6380
`
