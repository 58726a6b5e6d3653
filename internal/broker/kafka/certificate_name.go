package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// checkOnlyChain makes config accept a certificate with any name. Package tls cannot skip the check
// of the name alone. So all its checks are switched off, and VerifyConnection verifies the chain.
func checkOnlyChain(config *tls.Config) {
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(s tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, c := range s.PeerCertificates[1:] { // never empty for a client; [0] is the server's own
			options.Intermediates.AddCert(c)
		}
		if _, err := s.PeerCertificates[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
}

// describeWrongName returns the message for a broker's certificate that does not match its host
// name. A certificate with only a common name gets its own advice, because Go ignores that field.
func describeWrongName(e x509.HostnameError) string {
	if c := e.Certificate; c.Subject.CommonName != "" && len(c.DNSNames)+len(c.IPAddresses) == 0 {
		return fmt.Sprintf("the broker's certificate has only the common name %q, which does not count as a host name; "+
			"issue it with %s as a subject alternative name (keytool -ext SAN=...), or leave the name unchecked "+
			"with an empty ssl.endpoint.identification.algorithm (kafka.tls.skip_name)", c.Subject.CommonName, e.Host)
	}
	return "the broker's certificate is not for this host name (kafka.tls.server_name): " + e.Error()
}
