package function

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// The names of the calls that stand for a secret. They are not functions, because a secret never
// becomes a value: an expression can neither return it nor put it into an error.
const (
	SecretEnv  = "secretEnv"
	SecretFile = "secretFile"
)

const maxSecretBytes = 64 << 10

var (
	errPlainKey = errors.New(`expected secretEnv("NAME") or secretFile("PATH") with a constant, ` +
		`because plans and checkpoints show the text of an expression`)
	// ErrMisplacedSecret is the error for a secret anywhere but in the place of a key.
	ErrMisplacedSecret = errors.New("a secret can only be the key of hmacSHA256")
)

// Secret tells where to read the secret key of hmacSHA256.
type Secret struct {
	// From is SecretEnv or SecretFile, and Name is the variable or the file.
	From, Name string
	// Skip leaves the key unread. The call can then be checked and described, but must not be applied.
	Skip bool
}

// signer returns the HMAC of a message. It is a closure, so that printing it with package fmt, as in
// a log or an error, cannot reveal its key.
type signer func(message []byte) []byte

// load reads the key. Its errors do not quote s.Name. If a user writes secretEnv("${NAME}") by
// mistake, the variable is expanded when the pipeline file is read, and s.Name is the secret itself.
func (s *Secret) load() (signer, error) {
	if s.Skip {
		return func([]byte) []byte { panic("hmacSHA256 was compiled without its secret") }, nil
	}
	key, err := s.read()
	switch {
	case err != nil:
		return nil, err
	case len(key) == 0:
		return nil, errors.New("the secret is empty")
	case len(key) > maxSecretBytes:
		return nil, fmt.Errorf("the secret is larger than %d KiB", maxSecretBytes>>10)
	}
	return func(message []byte) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write(message)
		return mac.Sum(nil)
	}, nil
}

// read returns the key from the variable or the file. It strips one trailing line break from the
// content of a file. The error for a file keeps only its cause, and not the path; see load.
func (s *Secret) read() ([]byte, error) {
	if s.From == SecretEnv {
		key, set := os.LookupEnv(s.Name)
		if !set {
			return nil, errors.New("the environment variable that secretEnv names is not set")
		}
		return []byte(key), nil
	}
	key, err := readStart(s.Name)
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		hint := ""
		if !filepath.IsAbs(s.Name) {
			hint = "; a relative path starts at the working directory, not at the pipeline file"
		}
		return nil, fmt.Errorf("the file that secretFile names cannot be read: %w%s", inner.Err, hint)
	}
	if line, ends := bytes.CutSuffix(key, []byte("\n")); ends {
		key = bytes.TrimSuffix(line, []byte("\r"))
	}
	return key, err
}

// readStart reads enough of a file to tell whether it is too large, with or without a line end.
func readStart(path string) ([]byte, error) {
	f, err := os.Open(path) //nolint:gosec // the pipeline file names it
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxSecretBytes+3)) // CR, LF and one byte too many
}
