package script

import (
	"encoding/hex"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/checksum"
	"vermilion/internal/base/textfile"
	"vermilion/internal/script/lua"
)

// Script is a compiled EVAL script.
type Script struct {
	SHA1  string // hexadecimal
	Flags Flags

	KeyScopedArgs int // the result of the engine's Analysis

	// Replicated is for the server, which sets it once the other nodes of its Raft group know the script.
	Replicated atomic.Bool

	Body  string // source code
	proto *lua.Proto

	// the value of cache.lruClock when the script last ran; or one of the constants pinned and wasEvicted
	lastUsed atomic.Int64
	added    int64 // the value of cache.lruClock when an evictable script was added
}

// size returns the memory that the script uses, in bytes.
func (s *Script) size() int64 { return s.bytes() + int64(s.proto.Size()) }

// bytes returns the part of size that counts toward maxmemory-scripts.
func (s *Script) bytes() int64 { return entryBytes + int64(len(s.Body)) }

func (s *Script) wasEvicted() bool { return s.lastUsed.Load() == wasEvicted }

// Values of Script.lastUsed for scripts that are not in cache.evictable.
const (
	pinned     = 0  // loaded by SCRIPT LOAD, so it is never evicted
	wasEvicted = -1 // evicted from the cache, so it must be loaded again before use
)

// maxEvalScripts is the maximum number of cached scripts that were loaded only by EVAL. Without a limit, clients that
// embed values in the script source would grow the cache with every call.
const maxEvalScripts = 500

// cache is the script cache. Scripts loaded by EVAL are evicted in LRU order. Several [Interpreter]s may look up and
// load scripts concurrently. For all other operations, the caller must hold the server's global lock (the gate)
// exclusively.
type cache struct {
	mu           sync.Mutex // guards the following fields
	scripts      map[string]*Script
	evictable    []*Script // scripts loaded only by EVAL, in the order in which they were added
	evalBytes    int64     // memory accounted to the evictable scripts
	maxEvalBytes int64     // limit for evalBytes; 0 means unlimited

	scriptBytes atomic.Int64 // total size of all scripts

	// logical clock for LRU; advances when a script other than the most recently used one runs
	lruClock     atomic.Int64
	evicted      atomic.Int64
	evictedBytes atomic.Int64 // cumulative size of all evicted scripts
}

// Flush removes all scripts from the cache and resets all interpreters.
func (e *Engine) Flush() {
	e.scripts = map[string]*Script{}
	e.evictable = nil
	e.evalBytes = 0
	e.json = newJSONConfig()
	e.scriptBytes.Store(0)
	for _, i := range e.interpreters {
		i.vm = nil
		i.local = nil
		i.last = nil
	}
}

// Count returns the number of cached scripts. Any goroutine may call it.
func (e *Engine) Count() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.scripts)
}

// Evicted returns the number of scripts evicted since the last ResetStats.
func (e *Engine) Evicted() int64 { return e.evicted.Load() }

// ResetStats resets the eviction counter.
func (e *Engine) ResetStats() { e.evicted.Store(0) }

// LimitEval limits the total size in bytes of the scripts loaded only by EVAL; 0 means unlimited. The most recently
// used script is kept even if it exceeds the limit.
func (e *Engine) LimitEval(bytes int64) {
	e.maxEvalBytes = bytes
	e.reserve(0, 0)
}

// Find returns the script with the given SHA1, ignoring case, or nil.
func (c *cache) Find(sha []byte) *Script {
	digits, ok := lowerHash(sha)
	if !ok {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.scripts[string(digits[:])]
}

// LoadedBytes returns the memory of the scripts that Load has pinned in the cache.
func (e *Engine) LoadedBytes() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	n := e.scriptBytes.Load()
	for _, s := range e.evictable {
		n -= s.size()
	}
	return n
}

// IsLoaded reports whether Load has been called for body since the last Flush.
func (e *Engine) IsLoaded(body []byte) bool {
	sum := hash(body)
	s := e.Find(sum[:])
	return s != nil && s.lastUsed.Load() == pinned
}

// Load implements SCRIPT LOAD. It returns the script for body, compiling it if necessary, and pins it in the cache
// until Flush. The text of a returned error is sent to the client unchanged.
func (e *Engine) Load(body []byte) (*Script, error) {
	sum := hash(body)
	return e.load(sum[:], body, true)
}

// Cache is like Load, but the script may be evicted, as if EVAL had loaded it.
func (e *Engine) Cache(body []byte) (*Script, error) {
	sum := hash(body)
	return e.load(sum[:], body, false)
}

// Evictable returns the cached scripts that Load has not pinned, oldest first.
func (e *Engine) Evictable() []*Script {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.evictable)
}

// load returns the script for body, whose SHA1 is sha, compiling it if necessary. Unless pin is true, the script may be
// evicted.
func (e *Engine) load(sha, body []byte, pin bool) (*Script, error) {
	s := e.Find(sha)
	if s == nil {
		var err error
		if s, err = e.compile(string(sha), string(body)); err != nil {
			return nil, err
		}
	}
	return e.insert(s, pin), nil
}

// compile compiles a script. The text of a returned error is sent to the client unchanged.
func (e *Engine) compile(sha, body string) (*Script, error) {
	flags, shebang, err := ParseFlags([]byte(body))
	if err != nil {
		return nil, err
	}
	s := &Script{SHA1: sha, Flags: flags, Body: body}
	// Keep the newline after the shebang, so that line numbers match the original source.
	if s.proto, err = lua.Compile(body[shebang:], "@user_script"); err != nil {
		return nil, fmt.Errorf("ERR Error compiling script (new function): %w%s", err, textfile.Hint(body))
	}
	s.KeyScopedArgs = e.Analyze(s.proto)
	return s, nil
}

// insert adds s to the cache unless a script with the same SHA1 is present, and returns the cached script.
func (c *cache) insert(s *Script, pin bool) *Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached := c.scripts[s.SHA1]; cached != nil {
		if pin && cached.lastUsed.Swap(pinned) != pinned {
			c.removeEvictable(cached)
		}
		return cached
	}
	if pin {
		s.lastUsed.Store(pinned)
	} else {
		c.reserve(1, s.bytes())
		s.added = c.lruClock.Add(1)
		s.lastUsed.Store(s.added)
		c.evictable = append(c.evictable, s)
		c.evalBytes += s.bytes()
	}
	c.scripts[s.SHA1] = s
	c.scriptBytes.Add(s.size())
	return s
}

func (c *cache) removeEvictable(s *Script) {
	i := slices.Index(c.evictable, s)
	c.evictable = slices.Delete(c.evictable, i, i+1)
	c.evalBytes -= s.bytes()
}

// reserve evicts scripts until there is capacity for n more scripts with the given total size. The caller must hold
// c.mu or have exclusive access to the cache.
func (c *cache) reserve(n int, bytes int64) {
	for len(c.evictable)+n > maxEvalScripts || (c.maxEvalBytes != 0 && c.evalBytes+bytes > c.maxEvalBytes) {
		if len(c.evictable)+n <= 1 {
			return // the most recent script is kept even if it exceeds the limit
		}
		c.evict()
	}
}

// evict evicts the least recently used evictable script.
func (c *cache) evict() {
	// Scripts that have run only once are in LRU order, and no script that was added later can be older. The search
	// therefore ends at the first of them.
	oldest := c.evictable[0]
	for _, s := range c.evictable {
		used := s.lastUsed.Load()
		if used < oldest.lastUsed.Load() {
			oldest = s
		}
		if used == s.added {
			break
		}
	}
	oldest.lastUsed.Store(wasEvicted)
	c.removeEvictable(oldest)
	delete(c.scripts, oldest.SHA1)
	c.scriptBytes.Add(-oldest.size())
	c.evicted.Add(1)
	c.evictedBytes.Add(oldest.bytes())
}

// touch marks s as the most recently used script.
func (c *cache) touch(s *Script) {
	if last := s.lastUsed.Load(); last > 0 && last != c.lruClock.Load() {
		// the swap fails if s was just evicted or pinned, and so does not overwrite that state
		s.lastUsed.CompareAndSwap(last, c.lruClock.Add(1))
	}
}

// lowerHash converts a hexadecimal SHA1 to lowercase. ok is false if its length is wrong.
func lowerHash(sha []byte) (digits [2 * checksum.SHA1Size]byte, ok bool) {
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

// hash returns the SHA1 of text in hexadecimal.
func hash(text []byte) (digits [2 * checksum.SHA1Size]byte) {
	sum := checksum.SHA1(text)
	hex.Encode(digits[:], sum[:])
	return digits
}
