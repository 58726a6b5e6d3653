// Package mysql parses connection URLs for MySQL and MariaDB, and checks and quotes the names of
// tables and columns. It does no I/O; its subpackages use the driver.
package mysql

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Settings are the contents of a URL.
type Settings struct {
	// Address is HOST:PORT. Database may be empty.
	Address, Database string
	User, Password    string

	TLS TLSMode
	// CAFile, CertFile and KeyFile name files in PEM, or are empty.
	CAFile, CertFile, KeyFile string

	// Zone is the time zone of values that are stored without one, such as a DATETIME. It is nil for
	// the server's zone.
	Zone *time.Location
	// ConnectTimeout is 0 if the URL sets none.
	ConnectTimeout time.Duration
	ZeroDates      ZeroDates
}

// ZeroDates tells how the date 0000-00-00 is read.
type ZeroDates int

// These are the values of zeroDateTimeBehavior.
const (
	// RefuseZeroDates keeps the text 0000-00-00. Reading it as a date or a timestamp then fails, while
	// reading it as a string works.
	RefuseZeroDates ZeroDates = iota
	// NullZeroDates reads it as NULL.
	NullZeroDates
	// RoundZeroDates reads it as the start of the year 1.
	RoundZeroDates
)

// URL is a checked connection URL. It holds its settings in a closure, so that printing it cannot
// show the password.
type URL struct{ settings func() Settings }

func urlOf(s Settings) URL { return URL{func() Settings { return s }} }

// IsZero reports whether u names no server.
func (u URL) IsZero() bool { return u.settings == nil }

// Reveal returns the settings, including the password.
func (u URL) Reveal() Settings {
	if u.IsZero() {
		return Settings{Zone: time.UTC}
	}
	return u.settings()
}

// WithLogin returns u with another user and password. An empty argument changes nothing.
func (u URL) WithLogin(user, password string) URL {
	if u.IsZero() {
		return u
	}
	s := u.Reveal()
	s.User = cmp.Or(user, s.User)
	s.Password = cmp.Or(password, s.Password)
	return urlOf(s)
}

// SameDatabase reports whether both URLs name one database at one address.
func (u URL) SameDatabase(other URL) bool {
	a, b := u.Reveal(), other.Reveal()
	return !u.IsZero() && a.Address == b.Address && a.Database == b.Database
}

var (
	// urlParts matches the scheme, the login, the hosts, the database and the query. It allows only one
	// @, so no part of a password can be mistaken for the host or the database. Error messages show
	// those two, and would then leak it.
	urlParts  = regexp.MustCompile(`^(\w+)://(?:([^@/?\s]*)@)?([^@/?\s]*)(?:/([^@/?&;=\s]*))?(?:\?([^@\s]*))?$`)
	hostParts = regexp.MustCompile(`^(?:([\w.-]+)|\[([[:xdigit:]:.]+)\])(?::(\d+))?$`)

	errEscape = errors.New("has a reserved character out of place; put the parameters after a ?, and in a value " +
		"write @ as %40, / as %2F, ? as %3F, & as %26, a space as %20 and % as %25")
)

// ParseURL checks a URL in the form of the JDBC drivers of MySQL and MariaDB, with or without
// "jdbc:". Its errors quote no part of the text.
func ParseURL(text string) (URL, error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "jdbc:")
	if !strings.HasPrefix(text, "mysql://") && !strings.HasPrefix(text, "mariadb://") {
		return URL{}, errors.New("is not the URL of one MySQL server, expected mysql://USER:PASSWORD@HOST:PORT/DATABASE")
	}
	parts := urlParts.FindStringSubmatch(text)
	if _, err := url.PathUnescape(text); err != nil || parts == nil {
		return URL{}, errEscape
	}
	scheme, login, hosts, database, query := parts[1], parts[2], parts[3], parts[4], parts[5]

	address, err := parseAddress(hosts)
	if err != nil {
		return URL{}, err
	}
	given, err := parseParameters(query)
	if err != nil {
		return URL{}, err
	}
	s, err := given.settings(scheme)
	if err != nil {
		return URL{}, err
	}

	user, password, _ := strings.Cut(login, ":")
	s.Address, s.Database = address, unescape(database)
	s.User = cmp.Or(s.User, unescape(user))
	s.Password = cmp.Or(s.Password, unescape(password))
	return urlOf(s), nil
}

// parseAddress returns HOST:PORT for the host part of a URL. The default port is 3306.
func parseAddress(text string) (string, error) {
	if strings.Contains(text, ",") {
		return "", errors.New("has several hosts; name one server, or a router in front of them")
	}
	if parts := hostParts.FindStringSubmatch(text); parts != nil {
		// The groups are a name or IPv4 address, an IPv6 address without its brackets, and the port.
		port := cmp.Or(parts[3], "3306")
		if n, err := strconv.ParseUint(port, 10, 16); err == nil && n > 0 {
			return net.JoinHostPort(cmp.Or(parts[1], parts[2]), port), nil
		}
	}
	return "", errors.New("has an invalid host or port, expected HOST:PORT")
}

func unescape(part string) string {
	text, _ := url.PathUnescape(part) // ParseURL has checked the escapes
	return text
}
