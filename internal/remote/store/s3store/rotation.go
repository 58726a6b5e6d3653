package s3store

import (
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/weirstream/weir/internal/remote/secret"
)

// keyPair provides the configured keys, and picks up new keys when the files that hold them change.
// credentials.Credentials serializes the calls, and calls IsExpired before each request.
type keyPair struct {
	source S3Credentials
	last   credentials.Value
}

func (k *keyPair) current() credentials.Value {
	c := k.source
	return credentials.Value{
		AccessKeyID: c.AccessKeyFile.Or(c.AccessKey), SecretAccessKey: c.SecretKeyFile.Or(c.SecretKey),
		SignerType: credentials.SignatureV4,
	}
}

// RetrieveWithCredContext implements credentials.Provider.
func (k *keyPair) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	k.last = k.current()
	return k.last, nil
}

// Retrieve implements credentials.Provider.
func (k *keyPair) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (k *keyPair) IsExpired() bool { return k.last != k.current() }

// rotatedFile provides a profile of checkpoint.s3.credentials_file, and reads it again when that
// file changes. While the file has no complete key pair for the profile, the last good one stays in
// use.
type rotatedFile struct {
	profile credentialFile
	content *secret.File[string]
	// last has the keys of the last successful retrieval, and seen is the file's content as read just
	// before it. A change during the retrieval thus causes another one.
	seen string
	last credentials.Value
}

func newRotatedFile(path, profile string) *rotatedFile {
	source := secret.Source{Setting: "checkpoint.s3.credentials_file", Paths: []string{path}}
	return &rotatedFile{
		profile: credentialFile{credentials.FileAWSCredentials{Filename: path, Profile: profile}},
		content: secret.New(source, func(contents [][]byte) (string, error) { return string(contents[0]), nil }),
	}
}

// RetrieveWithCredContext implements credentials.Provider.
func (f *rotatedFile) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	content, _ := f.content.Get() // if the file is unreadable, the next line fails too
	v, err := f.profile.RetrieveWithCredContext(c)
	switch {
	case err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "":
		f.seen, f.last = content, v
	// The file is unusable, perhaps in the middle of a rewrite. The last keys stay in use, unless
	// they are temporary ones, which have an expiry.
	case f.last.AccessKeyID != "" && f.last.Expiration.IsZero():
		return f.last, nil
	}
	return v, err
}

// Retrieve implements credentials.Provider.
func (f *rotatedFile) Retrieve() (credentials.Value, error) { return f.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (f *rotatedFile) IsExpired() bool {
	content, _ := f.content.Get() // RetrieveWithCredContext deals with an unreadable file
	return content != f.seen || f.profile.IsExpired()
}
