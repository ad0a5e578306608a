package script

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/script/lua"
)

// Script is a script of EVAL, compiled.
type Script struct {
	SHA1  string // in hexadecimal digits
	Flags Flags

	// Confined says that the script touches no data but the keys that it was given, and ends soon, whatever its
	// arguments are.
	Confined bool

	Body  string // its text
	proto *lua.Proto

	used atomic.Int64 // when it ran last, as a number of cache.uses; or one of the following
}

// bytes is what a script takes.
func (s *Script) bytes() int64 { return entryBytes + int64(len(s.Body)) }

func (s *Script) wasEvicted() bool { return s.used.Load() == wasEvicted }

// What Script.used is for a script that is not in cache.evictable.
const (
	staysLoaded = 0  // SCRIPT LOAD has loaded it: clients count on it
	wasEvicted  = -1 // clients that still use it have to load it again
)

// maxEvalScripts is how many scripts are kept that only EVAL has loaded. Clients that put values into the text of a
// script make a new one with each call.
const maxEvalScripts = 500

// cache has the scripts. Interpreters load scripts beside each other; all else needs the gate to be closed.
type cache struct {
	loading   sync.Mutex // of the following
	scripts   map[string]*Script
	evictable []*Script // loaded by EVAL, in no order
	texts     int64     // bytes of the scripts
	evalBytes int64     // what evictable takes
	mostBytes int64     // for that; 0: any

	uses         atomic.Int64 // how often another script than before was run
	evicted      atomic.Int64
	evictedBytes atomic.Int64 // of all that were ever evicted
}

// Flush forgets all scripts.
func (e *Engine) Flush() {
	e.scripts, e.evictable, e.texts, e.evalBytes, e.json = map[string]*Script{}, nil, 0, 0, newJSONConfig()
	for _, i := range e.interpreters {
		i.machine, i.known, i.last = nil, nil, nil
	}
}

// Count is the number of scripts.
func (e *Engine) Count() int { return len(e.scripts) }

// Evicted is how many scripts had to make room for others since ResetStats.
func (e *Engine) Evicted() int64 { return e.evicted.Load() }

// ResetStats sets Evicted back.
func (e *Engine) ResetStats() { e.evicted.Store(0) }

// LimitEval sets how many bytes the scripts that only EVAL has loaded may take together, but for the one that ran last;
// 0 is no limit.
func (e *Engine) LimitEval(bytes int64) {
	e.mostBytes = bytes
	e.makeRoom(0, 0)
}

// Find returns the script with that SHA1, in any case, or nil.
func (c *cache) Find(sha []byte) *Script {
	digits, ok := lowerHash(sha)
	if !ok {
		return nil
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	return c.scripts[string(digits[:])]
}

// Load is SCRIPT LOAD: it returns the script with that text, which stays until Flush, and compiles it if it is new. The
// error is the reply.
func (e *Engine) Load(body []byte) (*Script, error) { return e.load(body, true) }

// load returns the script with that text and compiles it if it is new. One that does not stay may be evicted.
func (e *Engine) load(body []byte, stays bool) (*Script, error) {
	sum := hash(body)
	s := e.Find(sum[:])
	if s == nil {
		var err error
		if s, err = e.compile(string(sum[:]), string(body)); err != nil {
			return nil, err
		}
	}
	return e.keep(s, stays), nil
}

// compile makes a script out of its text. The error is the reply.
func (e *Engine) compile(sha, body string) (*Script, error) {
	flags, shebang, err := ParseFlags([]byte(body))
	if err != nil {
		return nil, err
	}
	s := &Script{SHA1: sha, Flags: flags, Body: body}
	// The end of the first line stays: so lines have the numbers that their author knows.
	if s.proto, err = lua.Compile(body[shebang:], "@user_script"); err != nil {
		return nil, fmt.Errorf("ERR Error compiling script (new function): %w", err)
	}
	s.Confined = confined(s.proto, e.keysOf)
	return s, nil
}

// keep puts a script into the cache, unless it is there, and returns that which is there.
func (c *cache) keep(s *Script, stays bool) *Script {
	c.loading.Lock()
	defer c.loading.Unlock()
	if first := c.scripts[s.SHA1]; first != nil {
		if stays && first.used.Swap(staysLoaded) != staysLoaded {
			c.notEvictable(first)
		}
		return first
	}
	if stays {
		s.used.Store(staysLoaded)
	} else {
		c.makeRoom(1, s.bytes())
		s.used.Store(c.uses.Add(1))
		c.evictable = append(c.evictable, s)
		c.evalBytes += s.bytes()
	}
	c.scripts[s.SHA1] = s
	c.texts += int64(len(s.Body))
	return s
}

func (c *cache) notEvictable(s *Script) {
	i := slices.Index(c.evictable, s)
	c.evictable = slices.Delete(c.evictable, i, i+1)
	c.evalBytes -= s.bytes()
}

// makeRoom evicts scripts of EVAL until there is room for as many more of so many bytes. c.loading is locked, or the
// gate is closed.
func (c *cache) makeRoom(more int, bytes int64) {
	for len(c.evictable)+more > maxEvalScripts || c.mostBytes != 0 && c.evalBytes+bytes > c.mostBytes {
		if len(c.evictable)+more <= 1 {
			return // that which ran last may be larger than all room
		}
		c.evict()
	}
}

// evict evicts the script of EVAL that was not used for longest.
func (c *cache) evict() {
	oldest := slices.MinFunc(c.evictable, func(a, b *Script) int { return cmp.Compare(a.used.Load(), b.used.Load()) })
	oldest.used.Store(wasEvicted)
	c.notEvictable(oldest)
	delete(c.scripts, oldest.SHA1)
	c.texts -= int64(len(oldest.Body))
	c.evicted.Add(1)
	c.evictedBytes.Add(oldest.bytes())
}

// use notes that a script runs.
func (c *cache) use(s *Script) {
	if last := s.used.Load(); last > 0 && last != c.uses.Load() {
		s.used.CompareAndSwap(last, c.uses.Add(1)) // or it has just been evicted, or is to stay
	}
}

// lowerHash is a SHA1 in lower case; ok is false if it can't be one.
func lowerHash(sha []byte) (digits [2 * sha1.Size]byte, ok bool) {
	if len(sha) != len(digits) {
		return digits, false
	}
	for i, c := range sha {
		if c >= 'A' && c <= 'Z' {
			c |= 0x20
		}
		digits[i] = c
	}
	return digits, true
}

// hash is the SHA1 of a text in hexadecimal digits.
func hash(text []byte) (digits [2 * sha1.Size]byte) {
	sum := sha1.Sum(text)
	hex.Encode(digits[:], sum[:])
	return digits
}
