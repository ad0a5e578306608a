package relay

import (
	"bytes"
	"errors"
	"math"
	"testing"
)

// receive passes encoded messages to a session, and returns the output for its client.
func receive(t *testing.T, s *Session, encoded []byte) (output string) {
	t.Helper()
	for len(encoded) != 0 {
		m, size, err := Cut(encoded)
		if err != nil {
			t.Fatal(err)
		}
		p, err := s.Receive(m)
		if err != nil {
			t.Fatal(err)
		}
		output, encoded = output+string(p), encoded[size:]
	}
	return output
}

// sent returns a session that has sent some input on a link at the log position 100.
func sent(input string) *Session {
	s := new(Session)
	s.AppendOpen(nil, 1, Origin{}, 100)
	s.Write([]byte(input))
	s.AppendInput(nil, 1)
	return s
}

func output(text string) []byte { return append(AppendHeader(nil, KindOutput, 1, len(text)), text...) }

func receipt(answered, from int64, replies string) []byte {
	return (&Receipt{Frame: Frame{Answered: answered}, From: from}).Append(nil, 1, []byte(replies))
}

func TestReceiptsCompleteTheFrames(t *testing.T) {
	s := sent("abcd")
	got := receive(t, s, (&Frame{Answered: 1}).Append(output("A"), 1))
	got += receive(t, s, output("incomplete"))
	s.Detach(1, &Progress{})
	for range 2 { // the link may fail while it is being settled
		got += receive(t, s, append(receipt(2, 0, "AB"), receipt(3, 2, "C")...))
	}
	if err := s.Settle(100, true); err != nil || got != "ABC" {
		t.Fatalf("the client gets %q, %v", got, err)
	}
	s.AppendOpen(nil, 1, Origin{}, 200)
	if input := s.AppendInput(nil, 1); !bytes.HasSuffix(input, []byte("\x00d")) {
		t.Errorf("the next leader gets %q", input)
	}
}

func TestSessionsThatCannotBeResumed(t *testing.T) {
	for _, c := range []struct {
		messages []byte
		known    int64
		want     error
	}{
		{nil, 101, errUnknown},
		{receipt(2, 0, "AB"), math.MaxInt64, nil},
		{receipt(2, 1, "B"), 100, errNoReply},
		{AppendNumbers(nil, KindUnknownReply, 1, 1), 100, errNoReply},
		{append(AppendNumbers(nil, KindUnknownReply, 1, 1), receipt(2, 0, "AB")...), 100, nil},
		{(&Frame{Answered: 2, Flags: Subscribed, Messages: 150}).Append(nil, 1), 151, errUnknown},
		{(&Frame{Answered: 2, Flags: Unframed}).Append(nil, 1), 100, errUnframed},
	} {
		s := sent("ab")
		receive(t, s, c.messages)
		s.Detach(1, &Progress{})
		if err := s.Settle(c.known, false); !errors.Is(err, c.want) {
			t.Errorf("after %q, with the log from %d on: %v, want %v", c.messages, c.known, err, c.want)
		}
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(receipt(2, 0, "AB"))
	f.Add((&Frame{Answered: 1, Changes: AppendEntry(nil, "name", bytes.Repeat([]byte("v"), 200))}).Append(nil, 1))
	f.Add((&Open{Origin: Origin{Names: []string{"name"}}, State: []byte("state")}).Append(nil, 1))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, size, err := Cut(data)
		if err != nil || size > len(data) {
			return
		}
		sent("ab").Receive(m)
		ParseInput(m.Body)
		ParseProgress(m.Body)
		if open, err := ParseOpen(m.Body); err == nil {
			again, _, _ := Cut(open.Append(nil, 1))
			if reread, err := ParseOpen(again.Body); err != nil || !bytes.Equal(reread.State, open.State) {
				t.Errorf("%+v is read back as %+v, %v", open, reread, err)
			}
		}
	})
}
