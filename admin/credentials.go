package admin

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

func credentialSeries() []series {
	each := func(of func(*Status, Certificate) time.Duration) func(*Status, emit) {
		return func(s *Status, emit emit) {
			for _, c := range s.Credentials.Certificates {
				emit(of(s, c).Seconds(), c.Setting)
			}
		}
	}
	labels := []string{"setting"}
	return []series{
		{name: "weir_certificate_left_seconds", labels: labels, help: "Time until the certificate that a key names expires; negative afterwards.",
			read: each(func(s *Status, c Certificate) time.Duration { return c.NotAfter.Sub(s.Time) })},
		{name: "weir_certificate_lifetime_seconds", labels: labels, help: "Time for which that certificate was issued.",
			read: each(func(_ *Status, c Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) })},
		{name: "weir_secret_files_unusable", help: "Keys whose secret or certificate files are missing, empty or invalid; the last good content stays in use.",
			read: func(s *Status, emit emit) { emit(float64(len(s.Credentials.Unusable))) }},
	}
}
