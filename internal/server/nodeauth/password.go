package nodeauth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"sync"
)

// iterations is the cost of testing one guess against a proof, in rounds of PBKDF2 with SHA-256.
const iterations = 100_000

// A Password lets nodes authenticate that do not know each other's keys.
type Password struct {
	digest [sha256.Size]byte
	key    func() []byte // slow at the first call

	holders sync.Map // the public keys, as strings, of the nodes that have proved it
}

// NewPassword returns the Password with a text, which may be empty, in the group with the given name.
func NewPassword(group, text string) *Password {
	derive := func() []byte {
		if text == "" {
			return nil
		}
		key, err := pbkdf2.Key(sha256.New, text, []byte("Vermilion Raft bus "+group), iterations, sha256.Size)
		if err != nil {
			panic(err) // the lengths of the salt and the key are valid
		}
		return key
	}
	return &Password{digest: sha256.Sum256([]byte(text)), key: sync.OnceValue(derive)}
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

func (p *Password) prove(statement []byte) []byte {
	mac := hmac.New(sha256.New, p.key())
	mac.Write(statement)
	return mac.Sum(nil)
}

// findProven returns the first password for which there is a proof of a statement, or nil.
func findProven(passwords []*Password, statement []byte, proofs [][]byte) *Password {
	for _, p := range passwords {
		want := p.prove(statement)
		for _, proof := range proofs {
			if hmac.Equal(proof, want) {
				return p
			}
		}
	}
	return nil
}
