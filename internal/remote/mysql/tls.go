package mysql

import (
	"cmp"
	"maps"
	"slices"
)

// TLSMode tells whether a connection is encrypted, and how the server is checked.
type TLSMode int

// The modes are named after the values of the URL parameter sslMode.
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

// tlsMode returns the mode that sslMode names. Without sslMode, it derives the mode from the
// drivers' older flags, such as useSSL, and from the certificate files. scheme is mysql or mariadb.
func (p parameters) tlsMode(scheme string) TLSMode {
	// Naming a CA or a client certificate asks for encryption too.
	encrypts := p["useSSL"] == "true" || p["requireSSL"] == "true" || p.caFile() != "" || p["sslcert"] != ""
	// The server's certificate is checked if a CA is named, unless trustServerCertificate turns that
	// off. MariaDB's driver checks it whenever it encrypts.
	checks := (p.caFile() != "" || encrypts && scheme == "mariadb") && p["trustServerCertificate"] != "true"

	switch mode, hasMode := tlsModes[p["sslMode"]]; {
	// A user who names a CA expects the server to be checked against it. PREFERRED and REQUIRED
	// would check nothing, so they are raised to VerifyCA.
	case hasMode && mode != Disabled && p.caFile() != "":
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
