package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// errCredentials means that a request was not sent for lack of credentials.
var errCredentials = errors.New("cannot get credentials")

// A credentialChain takes credentials from the first source that is configured. If that fails, it says why. The
// library's chain would go on to the next source, which is another identity, and in the end send unsigned requests.
// The library serializes the calls of its methods.
type credentialChain struct {
	current credentials.Provider // nil before the first success
	last    credentials.Value
	source  atomic.Value // a string that names current
}

// IsExpired implements credentials.Provider.
func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// Retrieve implements credentials.Provider.
func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	provider, source, value, err := findCredentials(cc)
	switch {
	case err == nil:
		c.current, c.last = provider, value
		c.source.Store(source)
	case time.Now().After(c.last.Expiration): // temporary credentials are renewed long before they expire
		return credentials.Value{}, fmt.Errorf("%w from %s: %w", errCredentials, source, err)
	}
	return c.last, nil
}

// findCredentials asks the first source that is configured, and also returns its name.
func findCredentials(cc *credentials.CredContext) (credentials.Provider, string, credentials.Value, error) {
	env := &credentials.EnvAWS{}
	value, err := env.RetrieveWithCredContext(cc)
	if (value.AccessKeyID == "") != (value.SecretAccessKey == "") {
		err = errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	if err != nil || value.AccessKeyID != "" {
		return env, "the environment", value, err
	}

	name := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	profile, err := readProfile(name)
	var file credentials.Provider = &credentials.FileAWSCredentials{Profile: name}
	hasPrecedence := profile["aws_access_key_id"]+profile["aws_secret_access_key"]+profile["sso_role_name"] != ""
	if line := profile["credential_process"]; line != "" && !hasPrecedence {
		file = &processCredentials{line: line}
	}
	if profile != nil && err == nil {
		value, err = file.RetrieveWithCredContext(cc)
	}
	if err != nil || value.AccessKeyID != "" {
		return file, fmt.Sprintf("the profile %q", name), value, err
	}

	role := &credentials.IAM{Client: &http.Client{Timeout: 5 * time.Second}}
	if value, err = role.RetrieveWithCredContext(cc); err == nil && value.AccessKeyID == "" {
		err = errors.New("the answer has no key")
	}
	if err != nil {
		err = fmt.Errorf("%w; without a role, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", err)
	}
	return role, "the role of the pod, container or instance", value, err
}

// readProfile returns the settings of a profile in the shared files, or nil if they lack it. It returns an error for a
// profile that is asked for but missing, and for one that assumes a role, which the library would ignore.
func readProfile(name string) (profile map[string]string, err error) {
	// Quotes, "#" and ";" can be a part of a command line.
	options := ini.LoadOptions{PreserveSurroundedQuote: true, SpaceBeforeInlineComment: true}
	home, _ := os.UserHomeDir() // without one, only the variables name files
	for _, f := range [][2]string{{"AWS_CONFIG_FILE", "config"}, {"AWS_SHARED_CREDENTIALS_FILE", "credentials"}} {
		path := os.Getenv(f[0])
		isDefault := path == ""
		if isDefault && home == "" {
			continue
		}
		file, err := ini.LoadSources(options, cmp.Or(path, filepath.Join(home, ".aws", f[1])))
		// The unit of a service may hide the home directories.
		if errors.Is(err, fs.ErrNotExist) || (isDefault && errors.Is(err, fs.ErrPermission)) {
			continue
		}
		if _, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
			return nil, err
		}
		if err != nil { // the parser's message would quote the line, which may have a secret
			return nil, fmt.Errorf("the %s file is malformed", f[1])
		}
		for _, title := range []string{name, "profile " + name} {
			if section, err := file.GetSection(title); err == nil {
				earlier := profile
				profile = section.KeysHash()
				for key, value := range earlier {
					profile[key] = cmp.Or(profile[key], value)
				}
			}
		}
	}
	if _, assumesRole := profile["role_arn"]; assumesRole {
		return nil, errors.New("role_arn is not supported; use credential_process, or the role of the machine")
	}
	if profile == nil && os.Getenv("AWS_PROFILE") != "" {
		return nil, errors.New("AWS_PROFILE names it, but no readable file has it")
	}
	return profile, nil
}
