# The configuration of golangci-lint for all modules. Run it with "test/lint go".
#
# To ignore an error in one place, write "_ = f() // reason". Where that is not possible, as in a defer statement,
# write "//nolint:linter // reason".
version: "2"

run:
  allow-parallel-runners: true # for example in two checkouts

formatters:
  enable: [gofmt]
  settings:
    gofmt:
      simplify: false

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

linters:
  default: none
  enable: [errcheck, errorlint, govet, nolintlint, staticcheck, unused]

  settings:
    nolintlint:
      require-explanation: true
      require-specific: true

    staticcheck:
      # The defaults of the staticcheck command, less ST1005: many errors are replies to clients, and have the capital
      # letters and periods of Redis's.
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1005, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]

    errcheck:
      verbose: true # name functions as this list does
      # Writing, syncing, renaming and closing a file are absent on purpose: each such call must be decided by itself.
      exclude-functions:
        # Closing a socket, a pipe, or something that can only be read, loses nothing.
        - (io.ReadCloser).Close
        - (*io.PipeReader).Close
        - (*io.PipeWriter).Close
        - (net.Conn).Close
        - (*net.conn).Close
        - (net.Listener).Close
        - (*net.TCPListener).Close
        - (*net.UnixListener).Close
        - (*net/http.Server).Close
        - golang.org/x/sys/unix.Close # no file is written through a raw descriptor
        - (*vermilion/internal/net/netpoll.Listener).Close
        - (*vermilion/internal/server/listen.Link).Close
        - (*vermilion/internal/tools/backup/repository.Log).Close
        - (vermilion/internal/tools/clustermanager.Conn).Close
        - (*vermilion/test/oracle.Client).Close
        # These fail when the connection has ended, which the next read or write reports.
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (*net/http.ResponseController).SetReadDeadline
        - (*net/http.ResponseController).SetWriteDeadline
        - (net/http.ResponseWriter).Write
        # A bufio.Writer keeps its first error for Flush.
        - (*bufio.Writer).Write
        - (*bufio.Writer).WriteByte
        - (*bufio.Writer).WriteString
        - fmt.Fprintf(*bufio.Writer)
        - fmt.Fprintln(*bufio.Writer)

  exclusions:
    generated: strict
    rules:
      # Tests check the outcome of their steps, and many steps are meant to fail.
      - path: _test\.go$
        linters: [errcheck]

      # Test support and benchmarks clean up their temporary directories and processes as well as they can.
      - path: ^(test|internal/testutil|internal/server/servertest)/
        linters: [errcheck]
        text: os\.RemoveAll|os\.Process\)\.(Kill|Signal)

      # Messages and reports for the terminal. The packages below internal/tools/backup, which store data, are checked.
      - path: ^(internal/tools/(check/)?\w+|test/runner)/\w+\.go$
        linters: [errcheck]
        text: fmt\.Fprint|io\.WriteString|tabwriter\.Writer|x/term\.|progressbar

      # redis-cli flushes its standard output to show progress. The last Flush, which is checked, repeats any error.
      - path: ^internal/tools/(cli|clustermanager)/
        linters: [errcheck]
        source: \.[oO]ut\.Flush\(\)

      # Only a bare io.EOF is the regular end of the input. A wrapped one, as in an *rdb.Error, can mean that a file is
      # truncated, and errors.Is would take it for success.
      - linters: [errorlint]
        source: '[=!]= io\.EOF\b'

      # The RDB reader amends the errors that it has just made. It must not find others inside those of its callers.
      - path: ^internal/persist/rdb/
        linters: [errorlint]
        source: err\.\((\*Error|Reason)\)

      # Tests describe an unexpected reply together with an error that may be nil, which %w cannot print.
      - path: ^test/|_test\.go$
        linters: [errorlint]
        text: non-wrapping format verb
