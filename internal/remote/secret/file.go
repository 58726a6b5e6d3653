// Package secret reads passwords, tokens, keys and certificates from files that are rotated while
// the process runs.
//
// A File reads its files each time its value is used, which is once per login, connection or HTTP
// request. It compares contents, because a rotation may keep the size and the modification time.
// While a file is missing, empty or invalid, the last good value stays in use.
package secret

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/weirstream/weir/internal/formats/textfile"
)

// MaxBytes limits a file. The certificate authorities of an operating system take a quarter of it.
const MaxBytes = 1 << 20

// Source names the files of one value.
type Source struct {
	// Setting is the key or variable that names the files, for errors and logs.
	Setting string
	Paths   []string
	// Stores opens the files that are Java keystores or truststores, and not PEM. It may be nil.
	Stores *Stores
	// Logger is told of each change. It may be nil.
	Logger *slog.Logger
}

// File is a value that is parsed from one or more files. Any goroutine may use it.
type File[T any] struct{ reloader reloader }

// New returns a File that has not read anything yet. parse gets the content of each path. Its
// errors must not quote a secret.
func New[T any](s Source, parse func(contents [][]byte) (T, error)) *File[T] {
	return &File[T]{reloader{source: s, parse: func(contents [][]byte) (any, error) { return parse(contents) }}}
}

// Get returns the current value, or the last good one if the files cannot be used. It returns an
// error only if they have never been usable.
func (f *File[T]) Get() (T, error) {
	untyped, err := f.reloader.get()
	value, _ := untyped.(T) // an error comes with the zero value
	return value, err
}

// Check reads the files and returns the reason why they cannot be used, or nil.
func (f *File[T]) Check() error { return f.reloader.check() }

// Setting returns the key or variable that names the files.
func (f *File[T]) Setting() string { return f.reloader.source.Setting }

// Format implements fmt.Formatter. It prints the paths and never the value.
func (f *File[T]) Format(s fmt.State, _ rune) { f.reloader.printPaths(s) }

// Read returns the content of a regular file of at most MaxBytes, as textfile.ToUTF8 gives it. It
// refuses other kinds of files, because opening a pipe could block forever. path may be a result of
// Inline.
func Read(path string) ([]byte, error) {
	if text, ok := strings.CutPrefix(path, inlineMark); ok {
		return []byte(text), nil
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return ReadOnce(path)
}

// ReadOnce is Read for a file that may be a pipe.
func ReadOnce(path string) ([]byte, error) {
	content, err := textfile.Read(path, MaxBytes)
	if err != nil {
		return nil, HidePath(err)
	}
	if len(content) > MaxBytes {
		return nil, fmt.Errorf("%s is larger than %d KiB", path, MaxBytes>>10)
	}
	if content, err = textfile.ToUTF8(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return content, nil
}

// Text is a password or token in a file. A nil *Text stands for a setting without a file.
type Text struct{ *File[string] }

var errEmpty = errors.New("is empty")

// NewText returns the text in the file at path, without the line breaks at its end. first is the
// text that the caller has read at the start. check may be nil; a text that it refuses is not used.
func NewText(setting, path, first string, check func(string) error) *Text {
	f := New(Source{Setting: setting, Paths: []string{path}}, func(contents [][]byte) (string, error) {
		text := Trim(contents[0])
		var err error
		// A file that has become empty is probably being rewritten. One that was empty at the start
		// is a valid empty text.
		if text == "" && first != "" {
			err = errEmpty
		} else if check != nil {
			err = check(text)
		}
		if err != nil {
			return "", fmt.Errorf("%s %w", path, err)
		}
		return text, nil
	})
	f.reloader.mu.value, f.reloader.mu.loaded = first, true
	return &Text{f}
}

// Trim returns the content of a file without the line breaks at its end.
func Trim(content []byte) string { return strings.TrimRight(string(content), "\r\n") }

// Or returns the current text of the file, or literal if t is nil.
func (t *Text) Or(literal string) string {
	if t == nil {
		return literal
	}
	text, _ := t.Get() // a Text always has a last good value
	return text
}
