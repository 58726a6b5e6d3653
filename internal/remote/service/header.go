package service

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/remote/secret"
)

// MaxHeaderBytes limits the value of a configured header, and a file that contains one.
const MaxHeaderBytes = 16 << 10

var headerName = regexp.MustCompile("^[-0-9A-Za-z!#$%&'*+.^_`|~]+$")

// CheckHeaderName returns an error if an Endpoint cannot have a header with this name.
func CheckHeaderName(name string) error {
	if !headerName.MatchString(name) {
		return errors.New("is not a valid header name, expected letters, digits and hyphens")
	}
	switch http.CanonicalHeaderKey(name) {
	case "Accept-Encoding", "Connection", "Content-Encoding", "Content-Length", "Content-Type", "Expect",
		"Traceparent", "Trailer", "Transfer-Encoding", "Upgrade":
		return errors.New("is a header that Weir controls; remove it")
	}
	return nil
}

// CheckHeaderValue returns an error, which does not quote the value, if it cannot be sent.
func CheckHeaderValue(value string) error {
	switch {
	case value == "":
		return errors.New("is empty, expected the value of the header")
	case len(value) > MaxHeaderBytes:
		return fmt.Errorf("is longer than %d KiB", MaxHeaderBytes>>10)
	case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
		return errors.New("contains a line break or a control character, expected one line of text")
	}
	return nil
}

// header returns the configured headers. It reads the files for each call, which costs far less than
// the call, so a rotated secret takes effect at once.
func (e Endpoint) header(user *url.Userinfo) (http.Header, error) {
	h := make(http.Header, len(e.Headers)+len(e.HeaderFiles)+4)
	if user != nil {
		password, _ := user.Password()
		h.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	for name, value := range e.Headers {
		h.Set(name, value)
	}
	for name, file := range e.Watched().files.headers {
		value, err := file.Get()
		if err != nil {
			return nil, err
		}
		h.Set(name, value)
	}
	return h, nil
}

// headerFile returns the file with the value of a header. Surrounding white space is not part of it.
func headerFile(name, path string) *secret.File[string] {
	return secret.New(secret.Source{Setting: "header_files." + name, Paths: []string{path}},
		func(contents [][]byte) (string, error) {
			value := string(bytes.TrimSpace(contents[0]))
			if err := CheckHeaderValue(value); err != nil {
				return "", fmt.Errorf("%s %w", path, err)
			}
			return value, nil
		})
}

// traceparent returns the first valid W3C trace context among the events, or nil. If an event has
// several such headers, only its last one counts.
func (c *Call) traceparent() []byte {
	for i := range c.Entries {
		events := c.Entries[i].Events
		for j := range events {
			var last []byte
			for _, h := range events[j].Headers {
				if string(h.Key) == "traceparent" {
					last = h.Value
				}
			}
			if last != nil && validTraceparent(last) {
				return last
			}
		}
	}
	return nil
}

var traceparentForm = regexp.MustCompile(`^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)

// validTraceparent reports whether v has the form VERSION-TRACEID-PARENTID-FLAGS. W3C forbids the
// version ff, and a trace ID (v[3:35]) or parent ID (v[36:52]) of only zeros.
func validTraceparent(v []byte) bool {
	zero := func(id []byte) bool { return len(bytes.TrimLeft(id, "0")) == 0 }
	return len(v) == 55 && traceparentForm.Match(v) && string(v[:2]) != "ff" && !zero(v[3:35]) && !zero(v[36:52])
}
