package jobstatus

import "time"

// Credentials are the certificates and the secret files of one instance.
type Credentials struct {
	Certificates []Certificate `json:"certificates,omitempty"`
	// Unusable lists the keys whose files are missing, empty or invalid. Their last good content, if
	// there is one, stays in use.
	Unusable []string `json:"unusable,omitempty"`
}

// Certificate is the validity of a file of certificates.
type Certificate struct {
	// Setting is the key that names the file, such as cluster.tls.cert.
	Setting   string    `json:"setting"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

// expiryNotice is the longest time before its expiry at which a certificate causes a warning.
const expiryNotice = 30 * 24 * time.Hour

// ExpiresSoon reports whether less than 30 days and less than a quarter of the lifetime are left at
// now. Tools that renew certificates do so earlier. The alert WeirCertificateExpiring has the same rule.
func (c Certificate) ExpiresSoon(now time.Time) bool {
	return c.NotAfter.Sub(now) < min(expiryNotice, c.NotAfter.Sub(c.NotBefore)/4)
}
