package secret

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
)

// Checker is a File of any type.
type Checker interface {
	// Check returns the reason why the files cannot be used at present, or nil.
	Check() error
	// Setting returns the configuration key that names the files.
	Setting() string
}

// Inventory lists the files of a process, so that a failed rotation or an expiry can be reported.
type Inventory struct {
	Secrets []Checker
	// Certificates has the certificate files. The value of each is the one certificate whose expiry
	// counts as that of the whole file; see AddTLS.
	Certificates []*File[*x509.Certificate]
}

// AddText adds a file that must not be blank.
func (i *Inventory) AddText(setting, path string) {
	i.Secrets = append(i.Secrets,
		New(Source{Setting: setting, Paths: []string{path}}, func(contents [][]byte) (struct{}, error) {
			if len(bytes.TrimSpace(contents[0])) == 0 {
				return struct{}{}, fmt.Errorf("%s %w", path, errEmpty)
			}
			return struct{}{}, nil
		}))
}

// AddTLS adds the CA, certificate and key files of one TLS section of the configuration. section is
// the name of that section, and ca, cert and key are paths. Empty paths are left out.
//
// A chain expires with its first certificate to expire. A file of authorities expires with its last
// one, because bundles keep authorities that have expired or are being replaced.
func (i *Inventory) AddTLS(section, ca, cert, key string) { i.AddStores(section, ca, cert, key, nil) }

// AddStores adds the CA, certificate and key files of a section to the inventory. They may be PEM
// files, or a Java truststore and keystore.
func (i *Inventory) AddStores(section, ca, cert, key string, stores *Stores) {
	if ca != "" {
		source := Source{Setting: section + ".ca", Paths: []string{ca}, Stores: stores}
		file := newPEM(source, stores.OpenTruststore, func(contents [][]byte) (*x509.Certificate, error) {
			_, last, err := byExpiry(ca, contents[0])
			return last, err
		})
		i.Certificates = append(i.Certificates, file)
	}
	if cert != "" {
		source := Source{Setting: section + ".cert", Paths: []string{cert, key}, Stores: stores}
		file := newPEM(source, stores.OpenKeystore, func(contents [][]byte) (*x509.Certificate, error) {
			// If the certificate and the key are no valid pair, connections keep using the previous
			// certificate. The error makes this File keep reporting the expiry of that one.
			if _, err := ParsePair(source.Paths, contents); err != nil {
				return nil, err
			}
			first, _, err := byExpiry(cert, contents[0])
			return first, err
		})
		i.Certificates = append(i.Certificates, file)
	}
}

// byExpiry returns the certificates of a PEM file that expire first and last.
func byExpiry(path string, content []byte) (first, last *x509.Certificate, err error) {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		c, invalid := x509.ParseCertificate(block.Bytes)
		if invalid != nil { // such as a key in the same file
			continue
		}
		if first == nil || c.NotAfter.Before(first.NotAfter) {
			first = c
		}
		if last == nil || c.NotAfter.After(last.NotAfter) {
			last = c
		}
	}
	if first == nil {
		return nil, nil, fmt.Errorf("%s has no PEM certificate", Name(path))
	}
	return first, last, nil
}
