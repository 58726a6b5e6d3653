package certs

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"

	"github.com/weirstream/weir/internal/remote/secret"
)

var (
	errHalf = errors.New("is missing, with its other half there")
	errKind = errors.New("has no ECDSA key")
)

// read reads a certificate and its key. It returns nil if neither file exists.
func read(files Pair) (*issued, error) {
	cert, err := readFile(files.Cert)
	if err != nil {
		return nil, err
	}
	key, err := readFile(files.Key)
	switch {
	case err != nil:
		return nil, err
	case cert == nil && key == nil:
		return nil, nil //nolint:nilnil // says that there is none, which is no error
	case cert == nil:
		return nil, fmt.Errorf("%s %w", files.Cert, errHalf)
	case key == nil:
		return nil, fmt.Errorf("%s %w", files.Key, errHalf)
	}
	pair, err := secret.ParsePair([]string{files.Cert, files.Key}, [][]byte{cert, key})
	if err != nil {
		return nil, err
	}
	private, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s %w", files.Key, errKind)
	}
	files.Until = pair.Leaf.NotAfter
	return &issued{pair: files, cert: pair.Leaf, key: private}, nil
}

// readFile returns the content of a file, or nil if the file does not exist.
func readFile(path string) ([]byte, error) {
	content, err := secret.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return content, err
}
