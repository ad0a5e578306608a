package console

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/net/tlsconf"
)

const usage = `Usage: redis-console [options] [SERVER ...]

Shows a Redis, Valkey, cluster or what Sentinels watch in the browser. Visitors log in with the
user and password that they have there.

SERVER is
  host[:port]                       a server, or any node of a cluster (default: 127.0.0.1:6379)
  /path/of/redis.sock               a server's unix socket
  redis://host[:port][/db]          the same; rediss:// with TLS
  sentinel://host:port[,...]/master
and behind it, with several servers, what tells them apart:
  ?name=orders&group=Shop&color=red&production&readonly

Options:
`

// Exit codes.
const (
	exitError = 1
	exitUsage = 2
)

// requestTime is what a request, and then its answer, may take to cross the network. Streams have limits of their own.
const requestTime = 3 * time.Minute

// options are what the command line says.
type options struct {
	targets    []*target
	listen     string
	cert, key  string // files of the page's own certificate; "": no TLS
	plain      bool   // other machines may come without TLS
	proxy      netip.Addr
	names      []string // by which the page may be called, besides localhost and addresses
	sessionEnd time.Duration
}

// Main runs the console with the arguments after its name until it is stopped, and returns the exit code.
func Main(args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintf(stderr, "redis-console: %v\n", err)
		return exitUsage
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := serve(ctx, o, stdout, stderr); err != nil {
		fmt.Fprintf(stderr, "redis-console: %v\n", err)
		return exitError
	}
	return 0
}

func parse(args []string, stderr io.Writer) (*options, error) {
	o := &options{}
	f := flag.NewFlagSet("redis-console", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.Usage = func() {
		io.WriteString(stderr, usage)
		f.PrintDefaults()
	}
	f.StringVar(&o.listen, "listen", "127.0.0.1:8001", "`address` of the page; port 0 is any free one")
	f.StringVar(&o.cert, "page-cert", "", "`file` of the page's certificate, for https")
	f.StringVar(&o.key, "page-key", "", "`file` of its private key")
	f.BoolVar(&o.plain, "plain", false, "let other machines come without https, say behind a proxy that has it")
	f.TextVar(&o.proxy, "proxy", netip.Addr{},
		"`address` of a proxy before the page, whose X-Forwarded-For tells the visitors apart")
	f.Func("name", "host `name` of the page, besides localhost; may be repeated", func(name string) error {
		o.names = append(o.names, strings.ToLower(name))
		return nil
	})
	f.DurationVar(&o.sessionEnd, "session", 30*time.Minute, "`time` without a request after which a session ends")
	list := f.String("servers", "", "`file` with a SERVER in each line")
	var encryption tlsconf.Client
	f.StringVar(&encryption.CACert, "cacert", "",
		"`file` of authorities for the server's certificate (default: the system's)")
	f.StringVar(&encryption.CACertDir, "cacertdir", "", "`directory` of such files")
	f.StringVar(&encryption.Cert, "cert", "", "`file` of the certificate to show to a server that wants one")
	f.StringVar(&encryption.Key, "key", "", "`file` of its private key")
	f.BoolVar(&encryption.Insecure, "insecure", false, "do not verify the server's certificate")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	texts := f.Args()
	if *list != "" {
		more, err := readTargets(*list)
		if err != nil {
			return nil, err
		}
		texts = append(texts, more...)
	}
	var err error
	if o.targets, err = parseTargets(texts); err != nil {
		return nil, err
	}
	for _, t := range o.targets {
		if t.server.TLS {
			if t.server.TLSConfig, err = encryption.Config(); err != nil {
				return nil, err
			}
		}
	}
	if (o.cert == "") != (o.key == "") {
		return nil, errors.New("--page-cert and --page-key belong together")
	}
	return o, nil
}

// serve shows the page until ctx ends.
func serve(ctx context.Context, o *options, stdout, stderr io.Writer) error {
	l, err := net.Listen("tcp", o.listen)
	if err != nil {
		return err
	}
	defer l.Close()
	address := l.Addr().(*net.TCPAddr)
	if !address.IP.IsLoopback() && o.cert == "" && !o.plain {
		return fmt.Errorf("passwords and data would cross the network readable by others: "+
			"give --page-cert and --page-key for https, or --plain if a proxy before %s has it", address)
	}
	scheme := "http"
	if o.cert != "" {
		pair, err := tls.LoadX509KeyPair(o.cert, o.key)
		if err != nil {
			return fmt.Errorf("the page's certificate: %w", err)
		}
		config := &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2", "http/1.1"}}
		l = tls.NewListener(l, config)
		scheme = "https"
	}
	var all []*sessions
	for _, t := range o.targets {
		s := newSessions(t, o.sessionEnd)
		s.attempts.proxy = o.proxy.Unmap()
		defer s.endAll()
		defer s.work.finish()
		go s.watch(ctx)
		all = append(all, s)
	}
	cookie := fmt.Sprintf("redis-console-%d", address.Port)
	server := &http.Server{
		Handler:           newHandler(all, o.names, cookie, scheme == "https"),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       requestTime,
		WriteTimeout:      2 * requestTime, // from the same moment on
		IdleTimeout:       2 * time.Minute,
		ErrorLog:          log.New(stderr, "redis-console: ", 0),
	}
	go func() {
		<-ctx.Done()
		server.Close()
	}()
	for _, t := range o.targets {
		fmt.Fprintf(stdout, "%s is shown at %s://%s%s\n", t.server, scheme, address, t.Path)
	}
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
