package function

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/formats/textfile"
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

	// marked is the result of IsMarked for the content that read has got.
	marked bool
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

// read returns the key from the variable or the file. It strips a byte order mark and one trailing
// line break from a file. The error for a file keeps only its cause, and not the path; see load.
func (s *Secret) read() ([]byte, error) {
	if s.From == SecretEnv {
		key, set := os.LookupEnv(s.Name)
		if !set {
			return nil, errors.New("the environment variable that secretEnv names is not set")
		}
		return []byte(key), nil
	}
	// The limit lets load see that a key in UTF-16 is too large, with or without a line end.
	key, err := textfile.Read(s.Name, 2*maxSecretBytes+7)
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		hint := ""
		if !filepath.IsAbs(s.Name) {
			hint = "; a relative path starts at the working directory, not at the pipeline file"
		}
		return nil, fmt.Errorf("the file that secretFile names cannot be read: %w%s", inner.Err, hint)
	}
	// A file without a mark may have random bytes, which need not pass as text.
	if err == nil && hasMark(key) {
		key, err = textfile.ToUTF8(key)
		s.marked = !hasMark(key)
		if err != nil || s.marked && bytes.Contains(key, []byte("\ufffd")) {
			return nil, errors.New("the file that secretFile names is no valid text; save it as UTF-8")
		}
	}
	if line, ends := bytes.CutSuffix(key, []byte("\n")); ends {
		key = bytes.TrimSuffix(line, []byte("\r"))
	}
	return key, err
}

func hasMark(content []byte) bool {
	return slices.ContainsFunc([]string{"\ufeff", "\xff\xfe", "\xfe\xff"}, func(mark string) bool {
		return bytes.HasPrefix(content, []byte(mark))
	})
}

// IsMarked reports whether the key comes from a file with a byte order mark, and so differs from the
// bytes of that file. A second mark behind the first does not count: that is the way to keep a key that
// begins with one. With Skip, IsMarked reads the file, and known is false if it cannot.
func (s *Secret) IsMarked() (marked, known bool) {
	if !s.Skip || s.From != SecretFile {
		return s.marked, true
	}
	if info, err := os.Stat(s.Name); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return false, false
	}
	trial := *s
	_, err := trial.read()
	return trial.marked, !errors.Is(err, fs.ErrPermission)
}
