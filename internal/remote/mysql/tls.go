package mysql

import (
	"cmp"
	"maps"
	"slices"
)

// TLSMode tells whether a connection is encrypted, and how the server is checked.
type TLSMode int

// The modes have the names of sslMode.
const (
	// Preferred encrypts if the server can, and checks nothing.
	Preferred TLSMode = iota
	// Disabled never encrypts.
	Disabled
	// Required encrypts, and checks nothing.
	Required
	// VerifyCA also checks who has signed the server's certificate.
	VerifyCA
	// VerifyIdentity also checks that the certificate has the name of the host.
	VerifyIdentity
)

// tlsModes has the values of sslMode: first those of MySQL's driver, and then those of MariaDB's.
var tlsModes = map[string]TLSMode{
	"DISABLED": Disabled, "PREFERRED": Preferred, "REQUIRED": Required,
	"VERIFY_CA": VerifyCA, "VERIFY_IDENTITY": VerifyIdentity,
	"disable": Disabled, "trust": Required, "verify-ca": VerifyCA, "verify-full": VerifyIdentity,
}

func tlsModeNames() []string { return slices.Sorted(maps.Keys(tlsModes)) }

func (p parameters) caFile() string { return cmp.Or(p["sslrootcert"], p["serverSslCert"]) }

// tlsMode returns sslMode, or else the mode that the older parameters ask for.
func (p parameters) tlsMode(scheme string) TLSMode {
	encrypts := p["useSSL"] == "true" || p["requireSSL"] == "true" || p.caFile() != "" || p["sslcert"] != ""
	// MariaDB's driver checks the server whenever it encrypts.
	checks := (p.caFile() != "" || encrypts && scheme == "mariadb") && p["trustServerCertificate"] != "true"

	switch mode, hasMode := tlsModes[p["sslMode"]]; {
	case hasMode && mode != Disabled && p.caFile() != "": // a CA is never ignored
		return max(mode, VerifyCA)
	case hasMode:
		return mode
	case p["useSSL"] == "false":
		return Disabled
	case p["verifyServerCertificate"] == "true", checks && p["disableSslHostnameVerification"] == "true":
		return VerifyCA
	case checks:
		return VerifyIdentity
	case encrypts:
		return Required
	}
	return Preferred
}
