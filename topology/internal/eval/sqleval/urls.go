package sqleval

import (
	"bytes"
	"net/url"
	"strings"

	"github.com/weirstream/weir/topology/row"
)

// This file has URL_ENCODE, URL_DECODE and PARSE_URL, which follow Java's rules as Flink does.

// formEscapes has the two characters that Java and Go escape differently.
var formEscapes = strings.NewReplacer("%2A", "*", "~", "%7E")

func encodeURL(v []row.Value) (row.Value, error) {
	return limited([]byte(formEscapes.Replace(url.QueryEscape(string(v[0].Text())))))
}

// decodeURL is URL_DECODE(text). It gives null for an invalid escape sequence.
func decodeURL(v []row.Value) (row.Value, error) {
	if text, err := url.QueryUnescape(string(v[0].Text())); err == nil {
		return decodedText([]byte(text))
	}
	return null, nil
}

// urlParts has the parts of PARSE_URL. An absent part is nil. Package url would decode the parts,
// and refuse addresses that Flink takes. In https://me@host:80/a?b=1#c, authority is me@host:80,
// userInfo is me, file is /a?b=1, path is /a, query is b=1 and ref is c.
type urlParts struct{ protocol, authority, userInfo, host, file, path, query, ref []byte }

// read splits an address, and reports whether its protocol and its port are valid.
func (u *urlParts) read(address []byte) bool {
	protocol, rest, found := bytes.Cut(address, []byte(":"))
	if !found || !isProtocol(protocol) {
		return false
	}
	u.protocol = protocol
	u.file, u.ref, _ = bytes.Cut(rest, []byte("#"))
	u.path, u.query, _ = bytes.Cut(u.file, []byte("?"))

	rest, found = bytes.CutPrefix(u.path, []byte("//"))
	if !found {
		return true
	}
	u.authority, _, _ = bytes.Cut(rest, []byte("/"))
	end := len("//") + len(u.authority)
	u.file, u.path = u.file[end:], u.path[end:]
	return u.readAuthority()
}

// readAuthority splits u.authority, and reports whether its port is absent or has only digits.
func (u *urlParts) readAuthority() bool {
	server := u.authority
	if userInfo, rest, found := bytes.Cut(server, []byte("@")); found {
		u.userInfo, server = userInfo, rest
	}

	u.host, _, _ = bytes.Cut(server, []byte(":"))
	if end := bytes.IndexByte(server, ']'); end > 0 && server[0] == '[' { // an IPv6 address
		u.host = server[:end+1]
	}
	port := server[len(u.host):]
	return len(port) == 0 || port[0] == ':' && len(bytes.TrimLeft(port[1:], "0123456789")) == 0
}

func isProtocol(text []byte) bool {
	for i, c := range text {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z':
		case i > 0 && strings.IndexByte("0123456789+.-", c) >= 0:
		default:
			return false
		}
	}
	return len(text) > 0
}

// part returns nil for an absent part and for an unknown name. An absent host is empty.
func (u *urlParts) part(name []byte) []byte {
	switch string(name) {
	case "PROTOCOL":
		return bytes.ToLower(u.protocol)
	case "AUTHORITY":
		return u.authority
	case "USERINFO":
		return u.userInfo
	case "HOST":
		if u.host == nil {
			return []byte{}
		}
		return u.host
	case "FILE":
		return u.file
	case "PATH":
		return u.path
	case "QUERY":
		return u.query
	case "REF":
		return u.ref
	}
	return nil
}

// parseURL is PARSE_URL(url, part, parameter). The optional parameter names one parameter of the
// part QUERY, and gives null with any other part.
func parseURL(v []row.Value) (row.Value, error) {
	var u urlParts
	if !u.read(bytes.TrimSpace(v[0].Text())) {
		return null, nil
	}

	name := v[1].Text()
	switch part := u.part(name); {
	case len(v) > 2 && string(name) == "QUERY":
		return queryParameter(part, v[2].Text()), nil
	case len(v) > 2 || part == nil:
		return null, nil
	default:
		return row.OfText(part), nil
	}
}

// queryParameter returns the first value of name in a query such as a=1&b=2, without decoding it.
// It returns null if there is none.
func queryParameter(query, name []byte) row.Value {
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		if key, value, found := bytes.Cut(pair, []byte("=")); found && bytes.Equal(key, name) {
			return row.OfText(value)
		}
	}
	return null
}
