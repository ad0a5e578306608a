package benchmark

// help is the text that --help prints.
const help = `Usage: redis-benchmark [OPTIONS] [COMMAND ARGS...]
       redis-benchmark [OPTIONS] [N] COMMAND ARGS... ';' [N] COMMAND ARGS... ...

Of a sequence of commands, each may have the number of times that it is sent
in front. -P counts sequences, -n commands.

Server:
 -h <hostname>      Host (127.0.0.1)
 -p <port>          Port (6379)
 -s <socket>        Path of a Unix socket, instead of host and port
 -u <uri>           redis://[[user:]password@]host[:port][/db], rediss:// for TLS
 -a <password>      Password for AUTH
 --user <username>  User for AUTH, together with -a
 --dbnum <db>       Database to SELECT (0)
 -3                 Speak RESP3
 --cluster          Spread the load over the masters of a cluster. Keys of a
                    command of your own must contain {tag}
 --rfr <which>      With --cluster, which nodes get the load: no (masters only),
                    yes (replicas only) or all. Replicas refuse writes
 --enable-tracking  Begin each connection with CLIENT TRACKING on

Load:
 -c <clients>       Connections (50)
 -n <requests>      Requests per test (100000)
 --duration <sec>   Instead of -n: run each test for so many seconds
 --warmup <sec>     Run each test for so many seconds before it counts
 --rps <n>          Send at most n requests per second (0: no limit)
 -P <numreq>        Requests sent together, without waiting for replies (1)
 --threads <num>    Event loops, each on a thread of its own
 -k <boolean>       1: keep connections; 0: a new one for each request (1)
 -d <size>          Bytes of a value (3). With -d, __data__ in a command of your
                    own is a value, too
 -r <keyspacelen>   Put a random number below this, in 12 digits, for each
                    __rand_int__ in a command; the tests have it in keys,
                    members and scores. Without -r they use one key.
                    __rand_1st__ to __rand_9th__ are numbers that are the same
                    wherever they stand in a command
 --sequential       Count up from 0 instead of drawing random numbers; each of
                    the ten placeholders has a counter of its own
 --seed <num>       Draw the same random numbers as another run with this seed
 -t <tests>         Tests to run, separated by commas, such as ping,set,lrange
 -l                 Begin again when all tests have run
 -I                 Only open idle connections, and wait
 -x                 Take the command's last argument from standard input
 -e                 No effect: errors always end the run

Beyond Redis's:
 --mix <weight>:<command>
                    A mixed load: one --mix per command. A command is a test's
                    name or a command line in quotes, in which __rand_int__ is
                    a key number and __data__ a value
 --keys <shape>     uniform, zipf[:THETA] or gaussian[:SIGMA], with -r. THETA is
                    between 0 and 1 (0.99); SIGMA a share of the keys (0.1)
 --value-size <n>[-<m>]
                    Bytes of a value, drawn anew for each request
 --rate <n>         Send n requests per second, whether or not replies come in
                    time. Latency counts from when a request was due
 --compare <host:port>
                    Drive this server too, in turns, and print ratios
 --rounds <n>       Turns of each server in a comparison (3)

Output:
 -q                 One line per test
 --csv              Comma separated values
 --json             One JSON object per line and test
 --precision <n>    Significant figures of latencies, 1 to 4 (3)

TLS:
 --tls              Encrypt connections
 --sni <host>       Server name to ask for
 --cacert <file>    Certificates that are trusted (the system's)
 --cacertdir <dir>  Directory of such files
 --insecure         Trust any certificate
 --cert <file>      Certificate of the client
 --key <file>       Its private key
 --tls-ciphers <list>       Ciphers of TLS 1.2, separated by colons
 --tls-ciphersuites <list>  Cipher suites of TLS 1.3, separated by colons

 --help             Print this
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
