package postgres

import (
	"errors"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// ErrUnchecked means that Weir has not logged in to a server that answers, because it could not tell
// whether that is the right server.
var ErrUnchecked = errors.New("the server cannot be trusted with the login")

// URL is a connection URL. It holds its text in a closure, which neither fmt nor an encoder prints.
type URL struct{ text func() string }

// Reveal returns the text, including any password. It returns "" for the zero URL.
func (u URL) Reveal() string {
	if u.text == nil {
		return ""
	}
	return u.text()
}

// With returns u with a further parameter, unless value is empty.
func (u URL) With(name, value string) URL {
	if value == "" {
		return u
	}
	text, separator := strings.TrimRight(u.Reveal(), "?&"), "?"
	if strings.Contains(text, "?") {
		separator = "&"
	}
	text += separator + name + "=" + strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
	return URL{func() string { return text }}
}

// Parameter returns the decoded value of a parameter, or "".
func (u URL) Parameter(name string) string {
	_, query, _ := strings.Cut(u.Reveal(), "?")
	list, _ := parseParameters(query) // ParseURL has checked them
	return list.get(name)
}

// CheckWritable returns an error if u rules out writes.
func (u URL) CheckWritable() error {
	for _, p := range []parameter{
		{"target_session_attrs", "read-only"}, {"target_session_attrs", "standby"},
		{ServerType, "secondary"}, {ReadOnly, "true"},
	} {
		if u.Parameter(p.name) == p.value {
			return errors.New("selects a connection that accepts no writes; remove " + p.name)
		}
	}
	return nil
}

var (
	// hostAndPort matches a host, which may be empty or an IPv6 address in brackets, and then an
	// optional colon and port. These are its two groups.
	hostAndPort = regexp.MustCompile(`^(\[[^\]]+\]|[^:\[\]\s]*)(:\d{1,5})?$`)

	errEscape = errors.New("has a reserved character in the user, the password or a parameter; " +
		"write @ as %40, / as %2F, ? as %3F, & as %26, a space as %20 and % as %25")
)

// ParseURL checks a connection URL. Its errors quote no part of the text. It refuses a URL in which
// a part of the password could be taken for the host or the database, because errors name those.
// It translates the parameters of the JDBC driver.
func ParseURL(text string) (URL, error) {
	text = withoutJDBC(strings.TrimSpace(text))
	scheme, rest, found := strings.Cut(text, "://")
	if !found || scheme != "postgres" && scheme != "postgresql" {
		return URL{}, errors.New("is not a PostgreSQL URL, expected postgres://USER:PASSWORD@HOST:PORT/DATABASE")
	}
	if _, err := url.PathUnescape(rest); err != nil || strings.ContainsAny(rest, " \t\r\n") {
		return URL{}, errEscape
	}
	if login, after, found := strings.Cut(rest, "@"); found {
		// An unescaped /, ? or @ in a password makes it ambiguous where the host begins.
		if strings.ContainsAny(login, "/?") || strings.Contains(after, "@") {
			return URL{}, errEscape
		}
		rest = after
	}
	rest, query, _ := strings.Cut(rest, "?")
	// In db&password=x, the password would become a part of the database's name.
	if strings.Contains(Fold(rest), "password=") {
		return URL{}, errors.New("has a password before the ?, expected DATABASE?user=USER&password=PASSWORD")
	}

	hosts, _, _ := strings.Cut(rest, "/")
	for host := range strings.SplitSeq(hosts, ",") {
		if !isHostAndPort(host) {
			return URL{}, errors.New("has an invalid host or port, expected HOST:PORT after the @")
		}
	}

	translated, err := parseParameters(query)
	if err != nil {
		return URL{}, err
	}
	text = strings.TrimSuffix(text, query) + translated.String()
	return URL{func() string { return text }}, nil
}

func isHostAndPort(text string) bool {
	match := hostAndPort.FindStringSubmatch(text)
	if match == nil || match[2] == "" {
		return match != nil
	}

	port, err := strconv.ParseUint(match[2][1:], 10, 16)
	return err == nil && port > 0
}
