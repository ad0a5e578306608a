package fifo

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// Data written across several segments is read back intact, and no files remain.
func TestBuffer(t *testing.T) {
	s := New(t.TempDir(), 1000)
	var want []byte
	for i := range 50000 {
		want = append(want, byte(i*i))
	}
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	go func() {
		for left := want; len(left) > 0; {
			n := min(len(left), rng.IntN(2500))
			if _, err := s.Write(left[:n]); err != nil {
				t.Error(err)
			}
			left = left[n:]
		}
		s.End(io.EOF)
	}()
	got, err := io.ReadAll(s)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, %v; want %d", len(got), err, len(want))
	}
	s.Close()
	if left, _ := os.ReadDir(s.dir); len(left) > 0 {
		t.Errorf("got %d files, want none", len(left))
	}
}

// Read calls the idle function before it blocks.
func TestBufferIdle(t *testing.T) {
	s := New(t.TempDir(), 1000)
	defer s.Close()
	stop := errors.New("stop")
	calls := 0
	s.OnIdle = func() error {
		calls++
		if calls == 2 {
			return stop
		}
		_, err := s.Write([]byte("more"))
		return err
	}
	if got, err := io.ReadAll(s); string(got) != "more" || !errors.Is(err, stop) {
		t.Errorf("%q, %v", got, err)
	}
}

// Writing fails after close.
func TestBufferClosed(t *testing.T) {
	s := New(t.TempDir(), 1000)
	if _, err := s.Write([]byte("some")); err != nil {
		t.Fatal(err)
	}
	s.Close()
	if _, err := s.Write([]byte("more")); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("error %v", err)
	}
}
