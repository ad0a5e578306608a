package repository

import (
	"fmt"
	"testing"

	"filippo.io/age"

	"vermilion/internal/testutil/texttest"
)

func TestKeyFilesAsSaved(t *testing.T) {
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // the age-keygen of Debian 12 makes only such keys
	if err != nil {
		t.Fatal(err)
	}
	texttest.Check(t, fmt.Sprintf("# private\n%s\n", key), fmt.Sprintf("[%s]", key), func(path string) (string, error) {
		r, err := Open(nil, path)
		if err != nil {
			return "", err
		}
		return fmt.Sprint(r.identities), nil
	})
	public := key.Recipient()
	texttest.Check(t, fmt.Sprintf("# public\n%s\n", public), fmt.Sprintf("[%s]", public), func(path string) (string, error) {
		keys, err := ReadRecipients(path)
		return fmt.Sprint(keys), err
	})
}
