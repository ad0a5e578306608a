package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"vermilion/internal/base/words"
)

// processCredentials runs the credential_process of a profile. The library would split the line at every space, keep
// its quotes, and refuse a program without arguments.
type processCredentials struct {
	credentials.Expiry
	line string
}

// Retrieve implements credentials.Provider.
func (p *processCredentials) Retrieve() (credentials.Value, error) {
	return p.RetrieveWithCredContext(nil)
}

// RetrieveWithCredContext implements credentials.Provider. Its errors quote neither the arguments nor the output, which
// may be secret.
func (p *processCredentials) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	args, ok := words.Strings(p.line)
	if !ok || len(args) == 0 {
		return credentials.Value{}, errors.New("credential_process has unbalanced quotes")
	}
	out, err := exec.Command(args[0], args[1:]...).Output()
	if err != nil {
		return credentials.Value{}, fmt.Errorf("credential_process: %w", err)
	}
	var answer struct {
		AccessKeyID, SecretAccessKey, SessionToken string
		Expiration                                 time.Time
	}
	if json.Unmarshal(out, &answer) != nil || answer.AccessKeyID == "" || answer.SecretAccessKey == "" {
		return credentials.Value{}, errors.New("credential_process has not printed JSON with AccessKeyId and " +
			"SecretAccessKey")
	}
	p.SetExpiration(answer.Expiration, credentials.DefaultExpiryWindow)
	return credentials.Value{
		AccessKeyID: answer.AccessKeyID, SecretAccessKey: answer.SecretAccessKey, SessionToken: answer.SessionToken,
		Expiration: answer.Expiration, SignerType: credentials.SignatureV4,
	}, nil
}
