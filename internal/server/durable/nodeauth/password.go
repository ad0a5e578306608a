package nodeauth

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"sync"

	"vermilion/internal/base/simtime"
)

// iterations is the cost of testing one guess against a proof, in rounds of PBKDF2 with SHA-256.
const iterations = 100_000

// A Password lets nodes authenticate that do not know each other's keys.
type Password struct {
	text   string
	digest [sha256.Size]byte

	keys    *sync.Map // from a keyID to a function that returns the key, and is slow at the first call
	holders sync.Map  // the public keys, as strings, of the nodes that have proved it
}

// A keyID is what a key is derived from.
type keyID struct{ text, salt string }

// simulatedKeys is shared by the Passwords of simulated servers, of which one process starts thousands.
var simulatedKeys sync.Map

// NewPassword returns the Password with a text, which may be empty.
func NewPassword(text string) *Password {
	p := &Password{text: text, digest: sha256.Sum256([]byte(text)), keys: new(sync.Map)}
	if simtime.Enabled() {
		p.keys = &simulatedKeys
	}
	return p
}

// key returns the key for the proofs within a group or a cluster, whose name is the salt.
func (p *Password) key(salt string) []byte {
	if p.text == "" {
		return make([]byte, sha256.Size) // the same to HMAC as an empty key, which FIPS 140-only mode refuses
	}
	derive, _ := p.keys.LoadOrStore(keyID{p.text, salt}, sync.OnceValue(func() []byte {
		key, err := pbkdf2.Key(sha256.New, p.text, []byte("Vermilion Raft bus "+salt), iterations, sha256.Size)
		if err != nil {
			panic(err) // the lengths of the salt and the key are valid
		}
		return key
	}))
	return derive.(func() []byte)()
}

// Is reports whether the Password has a text. It takes constant time.
func (p *Password) Is(text string) bool {
	digest := sha256.Sum256([]byte(text))
	return subtle.ConstantTimeCompare(digest[:], p.digest[:]) == 1
}

// isKnownTo reports whether the node with a public key has nothing to learn from a proof.
func (p *Password) isKnownTo(key []byte) bool {
	_, hasProved := p.holders.Load(string(key))
	return hasProved || p.Is("")
}
