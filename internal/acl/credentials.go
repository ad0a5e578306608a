package acl

import "vermilion/internal/cmdtable"

// AllowsAnonymously reports whether a client that has not logged in may run the command line.
func (us *Users) AllowsAnonymously(row *cmdtable.Row, argv [][]byte) bool {
	u := us.Default()
	return u.AllowsAnonymous() && u.allows(row, argv)
}

// PasswordHashes returns the hashes of the passwords with which a client can log in and run the command line.
func (us *Users) PasswordHashes(row *cmdtable.Row, argv [][]byte) (hashes [][]byte) {
	for _, u := range us.All() {
		if u.enabled && u.allows(row, argv) {
			for _, hash := range u.passwords {
				hashes = append(hashes, []byte(hash))
			}
		}
	}
	return hashes
}

// PasswordHash returns the hash of a password, in the form of PasswordHashes.
func PasswordHash(password string) []byte { return []byte(hashPassword([]byte(password))) }

func (u *User) allows(row *cmdtable.Row, argv [][]byte) bool {
	verdict, _ := u.Check(row, argv, 0)
	return verdict == Allowed
}
