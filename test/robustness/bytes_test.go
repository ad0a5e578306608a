package robustness

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// words is the vocabulary of random requests. It contains no command that stops the server.
var words = []string{
	"SET", "GET", "APPEND", "SETRANGE", "GETRANGE", "INCRBYFLOAT", "HSET", "HGETALL", "HINCRBY", "HSCAN", "SCAN", "BITFIELD",
	"BITOP", "SETBIT", "EXPIRE", "COPY", "RENAME", "MULTI", "EXEC", "HELLO", "AUTH", "CLIENT", "OBJECT", "COMMAND", "PING",
	"ECHO", "LCS", "MSET", "DEL", "RESET", "SELECT", "KEYS", "INFO", "CONFIG", "RESTORE", "DUMP",
	"k", "k1", "k2", "h", "f", "", "0", "-1", "1", "3", "10", "9223372036854775807", "-9223372036854775808", "1e308", "nan",
	"EX", "PX", "NX", "XX", "GET", "KEEPTTL", "MATCH", "COUNT", "*", "[a-", "AND", "NOT", "LIST", "ID", "SETNAME", "u8", "i64",
	"#1", "INCRBY", "OVERFLOW", "SAT", "ENCODING", "WITHVALUES", "IDX", "LEN", "DOCS", "\x00", "\xff\xfe", "\r\n", "a b",
}

// request encodes a few requests and then corrupts some of the bytes.
func request(rng *rand.Rand) []byte {
	var b []byte
	for range 1 + rng.IntN(8) {
		argv := make([]string, 1+rng.IntN(6))
		for i := range argv {
			argv[i] = words[rng.IntN(len(words))]
		}
		if rng.IntN(4) == 0 { // inline
			for _, a := range argv {
				b = append(append(b, a...), ' ')
			}
			b = append(b, "\r\n"...)
			continue
		}
		b = oracle.AppendCommand(b, argv...)
	}
	for range rng.IntN(6) {
		at := rng.IntN(len(b))
		switch rng.IntN(5) {
		case 0:
			b[at] = byte(rng.IntN(256))
		case 1:
			b = slices.Delete(b, at, min(len(b), at+1+rng.IntN(4)))
		case 2:
			b = slices.Insert(b, at, b[at:min(len(b), at+10)]...)
		case 3:
			b = slices.Insert(b, at, []byte("\r\n*$:-09\"'")[rng.IntN(10)])
		case 4:
			b = b[:at]
		}
		if len(b) == 0 {
			return []byte{byte(rng.IntN(256))}
		}
	}
	return b
}

// Random and corrupt requests on many connections must not crash the server or keep it from serving a new client.
func TestRandomBytes(t *testing.T) {
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--io-threads", "2", "--maxmemory", "300mb", "--proto-max-bulk-len", "4mb"}})
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 2))
	for sent := range campaign.Size(t, 100_000) {
		if err := sendGarbage(s, rng); err != nil {
			t.Fatalf("connection %d: %v", sent, err)
		}
		if sent%100 == 0 {
			c, err := s.Dial()
			if err != nil {
				t.Fatalf("after %d connections: %v", sent, err)
			}
			if r, err := c.Do("PING"); err != nil || string(r.Raw) != "+PONG\r\n" {
				t.Fatalf("after %d connections: PING: %s, %v", sent, r, err)
			}
			if sent%2000 == 0 {
				c.Must(t, "FLUSHALL")
			}
			c.Close()
		}
	}
}

// sendGarbage sends random requests in fragments on one connection, and reads the replies until the server closes the
// connection or stops sending.
func sendGarbage(s *oracle.Server, rng *rand.Rand) error {
	c, err := s.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for range 1 + rng.IntN(4) {
		for b := request(rng); len(b) > 0; {
			n := 1 + rng.IntN(len(b))
			if err := c.Write(b[:n]); err != nil {
				return nil // the server correctly closed the connection after a protocol error
			}
			b = b[n:]
		}
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
	}
	c.Conn.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.Copy(io.Discard, c.Conn); err != nil {
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			return fmt.Errorf("the connection is not closed after its last byte: %w", err)
		}
	}
	return nil
}
