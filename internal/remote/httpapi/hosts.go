package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Hosts lists the servers that the URL of a row may name.
type Hosts []origin

// origin identifies a server. Its host is in lower case, and may start with "*." in Hosts.
type origin struct{ scheme, host, port string }

var (
	defaultPorts = map[string]string{"http": "80", "https": "443"}
	// hostName matches a name or an IP address. It allows only ASCII, because net/http maps other
	// characters to ASCII before it connects, and so to a name that was not checked.
	hostName = regexp.MustCompile(`^([\w-]+(\.[\w-]+)*\.?|[0-9A-Fa-f.]*:[0-9A-Fa-f:.]*)$`)
)

func originOf(u *url.URL) origin {
	return origin{u.Scheme, strings.ToLower(u.Hostname()), cmp.Or(u.Port(), defaultPorts[u.Scheme])}
}

// String returns the URL of the server.
func (o origin) String() string { return o.scheme + "://" + net.JoinHostPort(o.host, o.port) }

// covers reports whether the entry o of Hosts allows a server.
func (o origin) covers(server origin) bool {
	domain, isPattern := strings.CutPrefix(o.host, "*")
	return o.scheme == server.scheme && o.port == server.port &&
		(o.host == server.host || isPattern && strings.HasSuffix(server.host, domain))
}

// ParseHosts parses a list such as https://a.example;https://*.b.example:8443. Its errors do not quote
// the text.
func ParseHosts(text string) (hosts Hosts, _ error) {
	for i, entry := range strings.FieldsFunc(text, isSeparator) {
		u, err := url.Parse(entry)
		if err != nil || defaultPorts[u.Scheme] == "" || !hostName.MatchString(strings.TrimPrefix(u.Hostname(), "*.")) ||
			!strings.EqualFold(strings.TrimSuffix(entry, "/"), u.Scheme+"://"+u.Host) {
			return nil, fmt.Errorf("entry %d is not a scheme and a host, expected a list such as "+
				"https://a.example.com;https://*.example.org:8443", i+1)
		}
		hosts = append(hosts, originOf(u))
	}
	if hosts == nil {
		return nil, errors.New("is empty, expected a list such as https://a.example.com;https://b.example.com")
	}
	return hosts, nil
}

func isSeparator(r rune) bool { return r == ';' || r == ',' || r <= ' ' }

// Only returns the URL of the server if the list allows exactly one, and otherwise "".
func (h Hosts) Only() string {
	if len(h) != 1 || strings.HasPrefix(h[0].host, "*") {
		return ""
	}
	return h[0].String()
}

// Check parses the URL of a row, and returns it if its server is listed. Its errors quote only the
// server, because the rest may hold a token.
func (h Hosts) Check(text string) (*url.URL, error) {
	escaped := escapeIllegal(text)
	if len(escaped) > maxURLBytes {
		return nil, errLongURL
	}

	u, err := url.Parse(escaped)
	if err != nil || hasControl(text) || strings.Contains(text, "#") || u.User != nil ||
		defaultPorts[u.Scheme] == "" || !hostName.MatchString(u.Hostname()) {
		return nil, errInvalidURL
	}
	if hasDotSegment(u.Path) {
		return nil, errDotSegment
	}

	server := originOf(u)
	if !slices.ContainsFunc(h, func(o origin) bool { return o.covers(server) }) {
		return nil, fmt.Errorf("the row's URL names %s, which is not among the allowed hosts; filter such rows out, "+
			"or add it to 'weir.api.hosts' (api.hosts in a pipeline file)", server)
	}
	return u, nil
}
