package s3store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/weirstream/weir/internal/remote/secret"
)

// errNoCredentials means that no request can be signed.
var errNoCredentials = errors.New("no S3 credentials found")

// metadataTimeout bounds a request for a role's credentials. Most hosts have no metadata service.
const metadataTimeout = 2 * time.Second

// provider returns the source of the credentials, in the order of precedence that S3Credentials
// describes. A profile without a file is looked up in the user's AWS files.
func (c S3Credentials) provider() credentials.Provider {
	switch {
	case c.AccessKey != "":
		return &keyPair{source: c}
	case c.File != "":
		return newRotatedFile(c.File, c.Profile)
	case c.Profile != "":
		return &credentialFile{credentials.FileAWSCredentials{Profile: c.Profile}}
	}
	return &providerChain{providers: []namedProvider{
		{&credentials.EnvAWS{}, "environment", "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not both set"},
		{&credentialFile{}, "shared credentials file", "the profile has no access key"},
		{&credentials.IAM{Client: &http.Client{Timeout: metadataTimeout}}, roleSource(), "the response has no access key"},
	}}
}

// roleSource names the service that credentials.IAM calls, which the environment selects.
func roleSource() string {
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return "web identity (AWS_WEB_IDENTITY_TOKEN_FILE)"
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return "container credentials endpoint"
	}
	return "EC2 instance metadata"
}

// providerChain uses the first provider that has credentials. Unlike credentials.Chain, it reports
// why each provider failed. credentials.Credentials serializes the calls.
type providerChain struct {
	providers []namedProvider
	current   credentials.Provider
}

type namedProvider struct {
	credentials.Provider
	name string
	// empty is the reason to report if the provider returns neither an error nor a key pair.
	empty string
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *providerChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c.current = nil
	var reasons []string
	for _, p := range c.providers {
		v, err := p.RetrieveWithCredContext(cc)
		if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			c.current = p.Provider
			return v, nil
		}
		reason := p.empty
		if err != nil {
			reason = oneLine(secret.HideAWSFiles(err.Error()))
		}
		reasons = append(reasons, p.name+": "+reason)
		// Half a key pair is a mistake. The next provider would hide it behind another identity.
		if v.AccessKeyID != "" || v.SecretAccessKey != "" {
			break
		}
	}
	// The causes are not wrapped: they must not be classified as responses of the S3 server.
	return credentials.Value{}, fmt.Errorf("%w: %s", errNoCredentials, strings.Join(reasons, "; "))
}

// Retrieve implements credentials.Provider.
func (c *providerChain) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (c *providerChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// maxReason bounds the reported error of one provider, in characters. It can be a response body.
const maxReason = 400

func oneLine(text string) string {
	return fmt.Sprintf("%.*s", maxReason, strings.Join(strings.Fields(text), " "))
}

// credentialFile reads a profile from an AWS credentials file.
type credentialFile struct{ credentials.FileAWSCredentials }

// RetrieveWithCredContext implements credentials.Provider.
func (f *credentialFile) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := f.FileAWSCredentials.RetrieveWithCredContext(c)
	if err == nil {
		return v, nil
	}
	// A syntax error quotes the line, which may contain the secret key.
	for _, file := range f.files() {
		var unreadable *fs.PathError
		if _, err := ini.Load(file); err != nil && !errors.As(err, &unreadable) {
			return v, fmt.Errorf("%s has a syntax error, expected [PROFILE] lines and NAME = VALUE lines", file)
		}
	}
	return v, fmt.Errorf("profile %s: %w", cmp.Or(f.Profile, os.Getenv("AWS_PROFILE"), "default"), secret.HidePath(err))
}

// files returns the files that FileAWSCredentials reads.
func (f *credentialFile) files() []string {
	if f.Filename != "" {
		return []string{f.Filename}
	}
	home, _ := os.UserHomeDir() // without a home directory only the variables name files
	return []string{
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config")),
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(home, ".aws", "credentials")),
	}
}

// signer refuses to send an unsigned request, which would fail with a misleading AccessDenied.
type signer struct{ provider credentials.Provider }

// RetrieveWithCredContext implements credentials.Provider.
func (s *signer) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := s.provider.RetrieveWithCredContext(c)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = fmt.Errorf("%w: the configured key or profile lacks the access key or the secret key", errNoCredentials)
	}
	return v, err
}

// Retrieve implements credentials.Provider.
func (s *signer) Retrieve() (credentials.Value, error) { return s.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (s *signer) IsExpired() bool { return s.provider.IsExpired() }
