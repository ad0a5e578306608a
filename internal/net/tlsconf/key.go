package tlsconf

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/fips140"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
	"strings"
)

var (
	errPassphrase    = errors.New("the passphrase is missing or wrong")
	errEncryptedKey  = errors.New("damaged encrypted key")
	errKeyEncryption = errors.New("the encryption of the key is not supported")
	errLegacyKey     = errors.New("FIPS 140-only mode does not allow the legacy encryption of keys; use PKCS #8")
)

// decryptKey returns a PEM file with its private key decrypted. It supports legacy OpenSSL encryption (a DEK-Info
// header) and PKCS #8, and returns an unencrypted file unchanged.
func decryptKey(file []byte, passphrase string) ([]byte, error) {
	for rest := file; ; {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		switch {
		case block == nil:
			return file, nil
		case block.Type == "ENCRYPTED PRIVATE KEY":
			der, err := decryptPKCS8(block.Bytes, []byte(passphrase))
			if err != nil {
				return nil, err
			}
			return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
		case strings.HasSuffix(block.Type, "PRIVATE KEY") && block.Headers["DEK-Info"] != "":
			if fips140.Enforced() { // the key derivation would panic at MD5
				return nil, errLegacyKey
			}
			//nolint:staticcheck // the encryption is weak, but such key files exist and must load
			der, err := x509.DecryptPEMBlock(block, []byte(passphrase))
			if err != nil {
				return nil, errPassphrase
			}
			return pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: der}), nil
		}
	}
}

// encryptedKey is EncryptedPrivateKeyInfo from RFC 5958. pbes2 and pbkdf2Params are the algorithm parameters from RFC
// 8018.
type (
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	pbes2 struct{ Derivation, Encryption pkix.AlgorithmIdentifier }

	pbkdf2Params struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
	}
)

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
)

// hashes are the hash functions of PBKDF2 by object identifier; "" is the default.
var hashes = map[string]func() hash.Hash{
	"":                    sha1.New,
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

// blockCiphers are the ciphers, all in CBC mode, by object identifier.
var blockCiphers = map[string]struct {
	keyLength int
	make      func(key []byte) (cipher.Block, error)
}{
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
}

// decryptPKCS8 decrypts a private key that uses PBES2 with PBKDF2, the OpenSSL default.
func decryptPKCS8(der, passphrase []byte) ([]byte, error) {
	var key encryptedKey
	var scheme pbes2
	if _, err := asn1.Unmarshal(der, &key); err != nil {
		return nil, errEncryptedKey
	}
	if id := key.Algorithm.Algorithm.String(); id != oidPBES2 {
		return nil, fmt.Errorf("%w (scheme %s)", errKeyEncryption, id)
	}
	if _, err := asn1.Unmarshal(key.Algorithm.Parameters.FullBytes, &scheme); err != nil {
		return nil, errEncryptedKey
	}
	var derive pbkdf2Params
	if id := scheme.Derivation.Algorithm.String(); id != oidPBKDF2 {
		return nil, fmt.Errorf("%w (key derivation %s)", errKeyEncryption, id)
	}
	if _, err := asn1.Unmarshal(scheme.Derivation.Parameters.FullBytes, &derive); err != nil {
		return nil, errEncryptedKey
	}
	var iv []byte
	newHash, hashKnown := hashes[derive.Hash.Algorithm.String()]
	blockCipher, cipherKnown := blockCiphers[scheme.Encryption.Algorithm.String()]
	if !hashKnown || !cipherKnown {
		return nil, fmt.Errorf("%w (cipher %s)", errKeyEncryption, scheme.Encryption.Algorithm)
	}
	if _, err := asn1.Unmarshal(scheme.Encryption.Parameters.FullBytes, &iv); err != nil {
		return nil, errEncryptedKey
	}
	secret, err := pbkdf2.Key(newHash, string(passphrase), derive.Salt, derive.Iterations, blockCipher.keyLength)
	if err != nil {
		return nil, err
	}
	block, err := blockCipher.make(secret)
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, iv, key.Data)
}

// decryptCBC decrypts data and removes the padding. Invalid padding indicates a wrong passphrase.
func decryptCBC(block cipher.Block, iv, data []byte) ([]byte, error) {
	size := block.BlockSize()
	if len(iv) != size || len(data) == 0 || len(data)%size != 0 {
		return nil, errEncryptedKey
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(data, data)
	padding := int(data[len(data)-1])
	if padding == 0 || padding > size {
		return nil, errPassphrase
	}
	return data[:len(data)-padding], nil
}
