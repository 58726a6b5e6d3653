package httpapi

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/weirstream/weir/internal/remote/service"
)

// maxURLBytes limits the URL of a request.
const maxURLBytes = 16 << 10

var (
	// ErrEmptySegment is returned by URL.Fill if a value would leave out a part of the path. The URL
	// would then name another resource, as /orders/ does in place of /orders/7.
	ErrEmptySegment = errors.New("a value for the path of the URL is empty; filter such rows out, or give them a value")

	errDotSegment = errors.New("the path of the URL would have the segment . or .., which names another resource; " +
		"filter such rows out, or send the value in the query")
	errLongURL    = fmt.Errorf("the URL would be longer than %d KiB; send the value in the body", maxURLBytes>>10)
	errInvalidURL = errors.New("the row's URL is not valid, expected one such as https://example.com/hooks/7, " +
		"without a user, a password, a # or a control character")
)

// URL is the URL of an API, with placeholders in its path and its query.
type URL struct {
	Template
	// Origin has the scheme, the credentials and the host. It is empty if the whole URL is one
	// placeholder.
	Origin string
	// emptySegments counts those that the path has even if no value is empty.
	emptySegments int
}

// ParseURL parses a URL with placeholders. Its errors do not quote the text, which may hold a secret.
func ParseURL(text string) (*URL, error) {
	u := &URL{Template: parseTemplate(text)}
	if len(u.Names) == 1 && u.fillAll("") == "" {
		return u, nil
	}

	_, afterScheme, _ := strings.Cut(u.literals[0], "://")
	if u.Names != nil && !strings.ContainsAny(afterScheme, "/?") {
		return nil, errors.New("has a placeholder before its path, but a row cannot choose a part of the host; " +
			"let the row give the whole URL, and list the allowed hosts")
	}
	for i, literal := range u.literals {
		if _, err := url.PathUnescape(literal); err != nil || strings.ContainsAny(literal, "{}#") || hasControl(literal) {
			return nil, errors.New("has a stray %, {, } or #, or a line break; write those as %25, %7B, %7D, %23 and " +
				"%0A, and a placeholder as {{NAME}}")
		}
		u.literals[i] = escapeIllegal(literal)
	}

	sample, err := service.ParseURL(u.fillAll("x"))
	if err != nil {
		return nil, err
	}
	if hasDotSegment(sample.Path) {
		return nil, errors.New("has the segment . or .. in its path; write the path without it")
	}
	u.Origin = (&url.URL{Scheme: sample.Scheme, User: sample.User, Host: sample.Host}).String()
	u.emptySegments = countEmptySegments(sample)
	return u, nil
}

// IsWhole reports whether the URL is one placeholder, so that each row gives all of it. Hosts.Check
// then takes the place of Fill.
func (u *URL) IsWhole() bool { return u.Origin == "" }

// Fill returns the URL for the values of the placeholders, without its credentials. A value is
// percent-encoded, so it stays within its segment or its parameter. The errors quote no value.
func (u *URL) Fill(values []string) (*url.URL, error) {
	text := u.Template.Fill(func(i int) string { return escape(values[i]) })
	if len(text) > maxURLBytes {
		return nil, errLongURL
	}

	filled, err := url.Parse(text)
	switch {
	case err != nil:
		return nil, errInvalidURL
	case hasDotSegment(filled.Path):
		return nil, errDotSegment
	case countEmptySegments(filled) > u.emptySegments:
		return nil, ErrEmptySegment
	}
	filled.User = nil
	return filled, nil
}

// secrets returns the fixed parts of the path and the query, encoded and decoded. Many webhooks have
// a token there.
func (u *URL) secrets() (list []string) {
	for i, literal := range u.literals {
		if i == 0 {
			_, afterScheme, _ := strings.Cut(literal, "://")
			literal = afterScheme[strings.IndexAny(afterScheme+"/", "/?"):]
		}
		decoded, _ := url.PathUnescape(literal) // ParseURL has checked it
		list = append(list, literal, decoded)
	}
	return list
}

// AddParameter appends a parameter to the query of u.
func AddParameter(u *url.URL, name, value string) error {
	u.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+escape(name)+"="+escape(value), "&")
	if len(u.String()) > maxURLBytes {
		return errLongURL
	}
	return nil
}

// escape percent-encodes all bytes but letters, digits and -._~, which suits a path and a query alike.
func escape(value string) string { return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") }

// escapeIllegal percent-encodes the bytes that no part of a URL may have, such as a space.
func escapeIllegal(text string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if c <= ' ' || c > '~' || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

func hasControl(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// hasDotSegment reports whether a server could find the segment . or .. in a decoded path. Encoding
// does not protect against that: proxies decode %2F and %2E before they resolve a path, some servers
// take a backslash for a slash, and others drop what follows a semicolon.
func hasDotSegment(path string) bool {
	for segment := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' || r == '\\' }) {
		if name, _, _ := strings.Cut(segment, ";"); name == "." || name == ".." {
			return true
		}
	}
	return false
}

func countEmptySegments(u *url.URL) (n int) {
	for segment := range strings.SplitSeq(u.EscapedPath(), "/") {
		if segment == "" {
			n++
		}
	}
	return n
}
