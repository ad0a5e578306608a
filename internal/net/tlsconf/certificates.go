package tlsconf

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"vermilion/internal/base/textfile"
)

// CertificateError and KeyError report a failure to load a certificate or its private key.
type (
	CertificateError struct {
		File string
		Err  error
	}
	KeyError struct {
		File string
		Err  error
	}
)

func (e *CertificateError) Error() string {
	return "Failed to load certificate: " + e.File + ": " + withoutPath(e.Err)
}
func (e *KeyError) Error() string {
	return "Failed to load private key: " + e.File + ": " + withoutPath(e.Err)
}

// Unwrap returns the reason.
func (e *CertificateError) Unwrap() error { return e.Err }

// Unwrap returns the reason.
func (e *KeyError) Unwrap() error { return e.Err }

// withoutPath returns the text of err without the file name, which the caller adds itself.
func withoutPath(err error) string {
	if path, ok := errors.AsType[*os.PathError](err); ok {
		return path.Err.Error()
	}
	return err.Error()
}

// readPEM returns the text of a PEM file in the form that package pem needs. That package silently skips a block whose
// first or last line has anything else in it.
func readPEM(file string) ([]byte, error) {
	text, err := textfile.ReadTrimmed(file)
	if before, _, joined := strings.Cut(text, "----------BEGIN"); joined {
		const cause = "joins two PEM blocks; put a line end between them"
		err = &os.PathError{Op: "read", Path: file,
			Err: &textfile.LineError{Line: strings.Count(before, "\n") + 1, Cause: cause}}
	}
	return []byte(text), err
}

// LoadKeyPair loads a PEM certificate chain and its PEM private key, which it decrypts with passphrase if needed. Any
// error is a *CertificateError or a *KeyError.
func LoadKeyPair(certFile, keyFile, passphrase string) (tls.Certificate, error) {
	cert, err := readPEM(certFile)
	if err == nil {
		err = checkCertificate(certFile, cert)
	}
	if err != nil {
		return tls.Certificate{}, &CertificateError{certFile, err}
	}
	key, err := readPEM(keyFile)
	if err == nil {
		key, err = decryptKey(key, passphrase)
	}
	if errors.Is(err, errKeyEncryption) {
		err = conversion(err.Error(), "openssl pkcs8 -topk8 -v2 aes-256-cbc -in "+keyFile+" -out new.key")
	}
	if err != nil {
		return tls.Certificate{}, &KeyError{keyFile, err}
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return tls.Certificate{}, &KeyError{keyFile, err}
	}
	return pair, nil
}

// checkCertificate returns an error unless the first certificate in the text of a PEM file can be presented.
func checkCertificate(file string, text []byte) error {
	certs, err := parseCertificates(file, text)
	switch {
	case err != nil:
		return err
	case len(certs) == 0:
		return errors.New("no certificate in PEM")
	case certs[0].PublicKeyAlgorithm == x509.UnknownPublicKeyAlgorithm:
		return unsupportedError("only RSA, ECDSA and Ed25519 keys are supported, and not RSA-PSS; have a new " +
			"certificate issued for the request from: openssl req -newkey rsa:3072 -nodes -keyout new.key -out new.csr")
	}
	return nil
}

// unsupportedError describes a file that OpenSSL can use but Go cannot, with the remedy.
type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }

func conversion(problem, command string) error {
	return unsupportedError(problem + "; convert the file with: " + command)
}

// FileVersions returns a fingerprint of the sizes and modification times of the files that o refers to. A different
// result means that a file has changed.
func (o *Options) FileVersions() string {
	files := []string{
		o.CertFile, o.KeyFile, o.AltCertFile, o.AltKeyFile, o.ClientCertFile, o.ClientKeyFile,
		o.CACertFile, o.CACertDir,
	}
	if o.CACertDir != "" {
		names, _ := filepath.Glob(filepath.Join(o.CACertDir, "*")) // the pattern is well formed
		files = append(files, names...)
	}
	versions := ""
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			versions += fmt.Sprintf("%s %d %d\n", name, info.Size(), info.ModTime().UnixNano())
		}
	}
	return versions
}
