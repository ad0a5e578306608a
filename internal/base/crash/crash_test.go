package crash

import (
	"bytes"
	"testing"
)

func defect() { panic("a defect") }

func TestCatch(t *testing.T) {
	if p := Catch(func() {}); p != nil {
		t.Errorf("Catch without a panic = %v, want nil", p)
	}
	if p := Catch(defect); p == nil || p.Reason != "a defect" || !bytes.Contains(p.Stack, []byte("crash.defect")) {
		t.Errorf("caught %+v", p)
	}
}

func TestGuards(t *testing.T) {
	if Catch(Guarded(defect)) == nil {
		t.Error("a guard has swallowed a panic although there is no reporter")
	}
	var got []*Panic
	SetReporter(func(p *Panic) { got = append(got, p) })
	defer reporter.Store(nil)
	Guarded(defect)()
	Guarded(func() {
		defer GuardKey([]byte("k"))
		defect()
	})()
	Guarded(func() {
		defer GuardIndex("i")
		defect()
	})()
	if len(got) != 3 || got[0].Key != nil || string(got[1].Key) != "k" || got[2].Index != "i" {
		t.Errorf("reported %+v", got)
	}
}
