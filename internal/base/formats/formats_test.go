package formats

import "testing"

func TestCheck(t *testing.T) {
	f := Format{"test", 2}
	for stored, isReadable := range map[string]bool{
		"1": true, "2": true, "3": false, "10": false, "": false, "-1": false, "2.1": false, "99999999999": false,
	} {
		if err := f.Check(stored); (err == nil) != isReadable {
			t.Errorf("version %q: got %v", stored, err)
		}
	}
}
