package textfile

import (
	"errors"
	"strings"
)

// DecodeSecret returns the secret in the contents of a file: its only line, without the line end. No error quotes it.
func DecodeSecret(data []byte) (string, error) {
	text, err := Decode(data)
	if err != nil {
		return "", err
	}
	secret := strings.Trim(text, "\r\n")
	if strings.Trim(secret, blanks) == "" {
		return "", errors.New("the file is empty")
	}
	if stray := InvisibleAtEnds(secret); stray != "" { // it may or may not be meant as part of the secret
		return "", errors.New("the secret begins or ends with " + stray)
	}
	if strings.Contains(secret, "\n") {
		return "", errors.New("the file has several lines, but a secret is one line")
	}
	return secret, nil
}

// ReadSecret returns the secret in a file. Any error is an *fs.PathError.
func ReadSecret(path string) (string, error) { return read(path, DecodeSecret) }
