package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"time"
)

// issued is a certificate that was read or is about to be written.
type issued struct {
	pair Pair
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// clockSkew backdates a new certificate, so that a machine whose clock is behind accepts it.
const clockSkew = time.Hour

// authority reads the authority, or makes one.
func (o Options) authority() (*issued, error) {
	ca, err := read(o.files(authorityName))
	if err != nil {
		return nil, fmt.Errorf("the authority in %s cannot be used, and is never replaced: %w; "+
			"name another directory to start from scratch", o.Dir, err)
	}
	if ca == nil {
		template := &x509.Certificate{
			Subject:  pkix.Name{CommonName: "Weir authority for trying out"},
			NotAfter: o.Now.Add(authorityLife), KeyUsage: x509.KeyUsageCertSign,
			// The CA signs only instances, and no intermediate CAs.
			IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		}
		return o.issue(o.files(authorityName), template, nil)
	}
	switch {
	case !ca.cert.IsCA:
		return nil, fmt.Errorf("%s is no authority: name another directory", ca.pair.Cert)
	case !o.Now.Before(ca.cert.NotAfter):
		return nil, fmt.Errorf("the authority %s has expired at %s: name another directory, "+
			"and replace the certificates of all instances",
			ca.pair.Cert, ca.cert.NotAfter.Format(time.RFC3339))
	}
	return ca, nil
}

// instance reads the certificate of an instance, or makes one.
func (o Options) instance(ca *issued, name string) (*issued, error) {
	files := o.files(name)
	leaf, err := read(files)
	if err == nil && leaf != nil {
		err = o.fits(ca, leaf)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("the certificate of %s cannot stay: %w; remove %s and %s to have others made",
			name, err, files.Cert, files.Key)
	case leaf != nil:
		return leaf, nil
	}
	return o.issue(files, o.template(ca, name), ca)
}

// template returns the contents of an instance's certificate.
func (o Options) template(ca *issued, name string) *x509.Certificate {
	t := &x509.Certificate{
		NotAfter: o.Now.Add(o.Life), KeyUsage: x509.KeyUsageDigitalSignature,
		// Each instance calls others and is called.
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{o.Role}, BasicConstraintsValid: true,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	if len(name) <= longestCommonName {
		t.Subject.CommonName = name
	}
	if ip := net.ParseIP(name); ip != nil {
		t.IPAddresses = append(t.IPAddresses, ip)
	}
	for _, n := range []string{name, "localhost"} {
		if net.ParseIP(n) == nil && !slices.Contains(t.DNSNames, n) {
			t.DNSNames = append(t.DNSNames, n)
		}
	}
	if t.NotAfter.After(ca.cert.NotAfter) {
		t.NotAfter = ca.cert.NotAfter
	}
	return t
}

// longestCommonName is ub-common-name of RFC 5280.
const longestCommonName = 64

// fits checks that an existing certificate is currently valid for the CA, the role and the
// instance's name.
func (o Options) fits(ca, leaf *issued) error {
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options := x509.VerifyOptions{Roots: roots, DNSName: o.Role, CurrentTime: o.Now, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := leaf.cert.Verify(options); err != nil {
			return fmt.Errorf("%s: %w", leaf.pair.Cert, err)
		}
	}
	return leaf.cert.VerifyHostname(leaf.pair.Name)
}

// issue makes a key and a certificate that ca signs; without ca it signs itself.
func (o Options) issue(files Pair, template *x509.Certificate, ca *issued) (*issued, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("no key can be made: %w", err)
	}
	template.NotBefore = o.Now.Add(-clockSkew)
	c := &issued{pair: files, cert: template, key: key}
	parent := ca
	if parent == nil {
		parent = c
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.cert, key.Public(), parent.key)
	if err == nil {
		c.cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate of %s cannot be made: %w", files.Name, err)
	}
	c.pair.Until, c.pair.Made = c.cert.NotAfter, true
	return c, nil
}

// write writes the files of a new certificate. It does nothing for a certificate that was read from
// existing files.
func (c *issued) write() error {
	if !c.pair.Made {
		return nil
	}
	der, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return fmt.Errorf("the key of %s cannot be written: %w", c.pair.Name, err)
	}
	if err := writeNew(c.pair.Key, 0o600, &pem.Block{Type: "PRIVATE KEY", Bytes: der}); err != nil {
		return err
	}
	return writeNew(c.pair.Cert, 0o644, &pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})
}

// writeNew creates a file. It fails rather than overwrite one that another process has created
// meanwhile.
func writeNew(path string, mode fs.FileMode, block *pem.Block) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err := errors.Join(pem.Encode(f, block), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path)) // the next run would report a partial file as damaged
	}
	return nil
}
