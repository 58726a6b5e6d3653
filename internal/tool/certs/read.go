package certs

import (
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// maxPEM bounds a file, in bytes.
const maxPEM = 1 << 20

var (
	errHalf = errors.New("is missing, with its other half there")
	errFile = errors.New("is no regular file, or larger than 1 MiB")
	errKind = errors.New("has no ECDSA key")
)

// read reads a certificate and its key; nil where neither is there.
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
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", files.Cert, files.Key, err)
	}
	private, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s %w", files.Key, errKind)
	}
	files.Until = pair.Leaf.NotAfter
	return &issued{pair: files, cert: pair.Leaf, key: private}, nil
}

// readFile is the content of a file, nil where it is not there.
func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || info.Size() > maxPEM:
		return nil, fmt.Errorf("%s %w", path, errFile)
	}
	return os.ReadFile(path)
}
