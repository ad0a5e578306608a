package store

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/s3test"
)

func openFake(t *testing.T, rules s3test.Rules) (Store, *s3test.Fake) {
	fake := s3test.StartFake(t, rules)
	setEnv(t, fake.Env...)
	return open(t, fake.URL), fake
}

func TestStrictestStore(t *testing.T) {
	s, fake := openFake(t, s3test.Rules{})
	checkStore(t, s, 0, 100, minPartSize, 2*minPartSize+1)
	if _, unfinished := fake.Uploads(); unfinished != 0 {
		t.Errorf("%d uploads were not aborted", unfinished)
	}
}

func TestPartSizeFor(t *testing.T) {
	for _, size := range []int64{0, 1, maxParts * minPartSize, maxParts*minPartSize + 1, 157 << 30, 1e12, 5e12} {
		if part := partSizeFor(size); part < 5<<20 || part > 5e9 || part*1000 < size {
			t.Errorf("an object of %d bytes gets parts of %d", size, part)
		}
	}
}

// The parts of a stream that may be huge are larger, and wait on disk.
func TestPartsFollowTheEstimate(t *testing.T) {
	s, fake := openFake(t, s3test.Rules{})
	const estimate = 20e9
	dir := t.TempDir()
	content := bytes.Repeat([]byte("0123456789"), 2.5e6)
	must(t, s.Put(t.Context(), "base", Stream{bytes.NewReader(content), estimate, dir}))
	if sizes, _ := fake.Uploads(); len(sizes) != 1 || int64(sizes[0])*1000 < estimate {
		t.Errorf("the parts have %d bytes", sizes)
	}
	must(t, Copy(t.Context(), NewDir(dir), s, "base"))
	if got, _ := os.ReadFile(dir + "/base"); !bytes.Equal(got, content) {
		t.Error("the object comes back different")
	}
}

// Each kind of request fails more often than the library tries it.
func TestUploadOutlastsFaults(t *testing.T) {
	s, fake := openFake(t, s3test.Rules{})
	faults := map[string]s3test.Fault{
		"put":      {Status: http.StatusBadRequest, Code: "RequestTimeout"},
		"begin":    {Status: http.StatusTooManyRequests, Code: "TooManyRequests"},
		"part":     {Status: http.StatusServiceUnavailable, Code: "SlowDown"},
		"complete": {Status: http.StatusOK, Code: "InternalError"},
		"delete":   {Status: http.StatusConflict, Code: "OperationAborted"},
	}
	requests := map[string]int{}
	fake.Inject(func(operation, _ string) s3test.Fault {
		if requests[operation]++; requests[operation] > 5 {
			return s3test.Fault{}
		}
		return faults[operation]
	})
	done := make(chan error)
	go func() {
		done <- errors.Join(s.Put(t.Context(), "small", strings.NewReader("x")), s.Delete(t.Context(), "small"))
	}()
	must(t, errors.Join(s.Put(t.Context(), "large", bytes.NewReader(make([]byte, minPartSize+1))), <-done))
	checkList(t, s, Entry{"large", minPartSize + 1})
}

// The store has done its work, but the response is lost, and it refuses the repeated request.
func TestLostResponse(t *testing.T) {
	for _, rules := range []s3test.Rules{{}, {Lock: true}} {
		s, fake := openFake(t, rules)
		var seen []string
		fake.Inject(func(operation, _ string) s3test.Fault {
			isFirst := !slices.Contains(seen, operation)
			seen = append(seen, operation)
			return s3test.Fault{Executed: isFirst && operation != "begin"}
		})
		must(t, s.Put(t.Context(), "large", bytes.NewReader(make([]byte, minPartSize+1))))
		must(t, s.Put(t.Context(), "small", strings.NewReader("x")))
		checkList(t, s, Entry{"large", minPartSize + 1}, Entry{"small", 1})
	}
}

func TestLockedObject(t *testing.T) {
	s, fake := openFake(t, s3test.Rules{Lock: true})
	must(t, s.Put(t.Context(), "a", strings.NewReader("")))
	must(t, s.Put(t.Context(), "a", strings.NewReader("")))
	if err := s.Put(t.Context(), "a", strings.NewReader("other")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Put of other content: %v", err)
	}
	if err := s.Delete(t.Context(), "a"); !errors.Is(err, ErrLocked) {
		t.Errorf("Delete: %v", err)
	}
	fake.Unlock()
	must(t, s.Delete(t.Context(), "a"))
}

func TestAddressingStyle(t *testing.T) {
	fake := s3test.StartFake(t, s3test.Rules{VirtualHost: true})
	setEnv(t, append(fake.Env, addressingVariable+"=", "HTTP_PROXY=")...)
	_, err := open(t, fake.URL).List(t.Context())
	wantError(t, err, addressingVariable+"=virtual")
	t.Setenv(addressingVariable, "dns")
	_, err = Open(fake.URL)
	wantError(t, err, "expected auto, path or virtual")
}

// With a key and a region, signing a URL makes no request.
func TestDualStackOnlyOnRequest(t *testing.T) {
	const plain, dualStack = "s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "eu-west-1")
	for _, c := range []struct{ given, variable, want string }{
		{plain, "", plain}, {dualStack, "", dualStack}, {plain, "true", dualStack},
	} {
		t.Setenv("AWS_ENDPOINT_URL_S3", "https://"+c.given)
		t.Setenv("AWS_USE_DUALSTACK_ENDPOINT", c.variable)
		s, err := openS3("backups")
		must(t, err)
		signed, err := s.(*s3).core.PresignedGetObject(t.Context(), "backups", "a", time.Minute, nil)
		must(t, err)
		if signed.Host != "backups."+c.want {
			t.Errorf("%s with the variable %q: requests go to %s", c.given, c.variable, signed.Host)
		}
	}
}
