package tracing

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/weirstream/weir/internal/secret"
)

const (
	tracesPath     = "/v1/traces"
	defaultTimeout = 10 * time.Second
	// maxListBytes bounds a list of headers or resource attributes.
	maxListBytes = 16 << 10
)

// Options configure a Tracer.
type Options struct {
	// URL receives the requests. It contains no secret.
	URL    string
	Header http.Header
	TLS    *tls.Config
	// HeaderFile and TLSFiles, where set, override Header and TLS at each request.
	HeaderFile *secret.Text
	TLSFiles   secret.ClientTLS
	Timeout    time.Duration
	Gzip       bool
	// Sample is the fraction of the operations without a parent that Tracer.Sample traces.
	Sample float64
	// Resource describes the process.
	Resource []Attribute
}

// TracesURL returns the URL for the traces of a collector. It adds /v1/traces if endpoint has no
// path. Its errors do not quote endpoint, which may hold a secret.
func TracesURL(endpoint string) (string, error) {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return "", errors.New("is not a valid URL, expected one such as http://collector:4318")
	case strings.ContainsAny(endpoint, "@?#"):
		return "", errors.New("contains credentials or a query; put secrets into tracing.headers")
	case strings.Trim(u.Path, "/") == "":
		u.Path = tracesPath
	}
	return u.String(), nil
}

// ParseHeaders parses NAME=VALUE entries. Its errors do not quote the text.
func ParseHeaders(text string) (http.Header, error) {
	pairs, err := parsePairs(text)
	header := http.Header{}
	for name, value := range pairs {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, errors.New("has an invalid header, expected NAME=VALUE with a name of letters, digits and hyphens")
		}
		header.Set(name, value)
	}
	return header, err
}

// parsePairs parses NAME=VALUE entries with percent-encoded values, separated by commas or lines.
func parsePairs(text string) (map[string]string, error) {
	if len(text) > maxListBytes {
		return nil, fmt.Errorf("is longer than %d KiB", maxListBytes>>10)
	}
	pairs := map[string]string{}
	for i, entry := range strings.FieldsFunc(strings.TrimPrefix(text, "\ufeff"), func(r rune) bool { return r == ',' || r == '\n' }) {
		if strings.TrimSpace(entry) == "" {
			continue
		}
		name, value, _ := strings.Cut(entry, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if name == "" || value == "" || err != nil {
			return nil, fmt.Errorf("entry %d is not NAME=VALUE; write a comma in a value as %%2C, and a percent sign as %%25", i+1)
		}
		pairs[name] = value
	}
	return pairs, nil
}

// variable returns the name and the value of an exporter's setting in the environment. The variable
// for traces takes precedence over the one for all signals.
func variable(setting string) (name, value string) {
	if name = "OTEL_EXPORTER_OTLP_TRACES_" + setting; os.Getenv(name) == "" {
		name = "OTEL_EXPORTER_OTLP_" + setting
	}
	return name, os.Getenv(name)
}

// ReadEnvironment completes o from OpenTelemetry's variables. The URL and the headers that o has
// take precedence. The resource attributes of the environment replace those in o.
func (o *Options) ReadEnvironment() error {
	return errors.Join(o.readURL(), o.readHeaders(), o.readTransport(), o.readTLS(), o.readResource())
}

func (o *Options) readURL() (err error) {
	if o.URL != "" {
		return nil
	}
	if name, protocol := variable("PROTOCOL"); protocol == "grpc" {
		return fmt.Errorf("%s is grpc, but Weir sends OTLP over HTTP; set tracing.endpoint to the collector's HTTP port, usually 4318", name)
	}
	name, endpoint := variable("ENDPOINT")
	if endpoint == "" {
		return fmt.Errorf("there is no collector: set tracing.endpoint or %s", name)
	}
	if !strings.Contains(name, "TRACES") {
		endpoint = strings.TrimSuffix(endpoint, "/") + tracesPath
	}
	if _, err = TracesURL(endpoint); err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	o.URL = endpoint
	return nil
}

func (o *Options) readHeaders() error {
	name, text := variable("HEADERS")
	header, err := ParseHeaders(text)
	if err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	if o.HeaderFile == nil { // a header that leaves the file must not stay in o.Header
		maps.Copy(header, o.Header)
	}
	o.Header = header
	return nil
}

func (o *Options) readTransport() error {
	name, compression := variable("COMPRESSION")
	if o.Gzip = compression == "gzip"; !o.Gzip && compression != "" && compression != "none" {
		return fmt.Errorf("%s is %q, expected gzip or none", name, compression)
	}
	name, text := variable("TIMEOUT")
	millis, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 31)
	if err != nil {
		return fmt.Errorf("%s is %q, expected milliseconds", name, text)
	}
	o.Timeout = cmp.Or(time.Duration(millis)*time.Millisecond, defaultTimeout)
	return nil
}

func (o *Options) readTLS() (err error) {
	if name, file := variable("CERTIFICATE"); file != "" {
		o.TLSFiles.Roots = secret.Authorities(secret.Source{Setting: name, Paths: []string{file}})
	}
	certName, cert := variable("CLIENT_CERTIFICATE")
	keyName, key := variable("CLIENT_KEY")
	if cert != "" || key != "" {
		o.TLSFiles.Pair = secret.KeyPair(secret.Source{Setting: certName + " and " + keyName, Paths: []string{cert, key}})
	}
	o.TLS, err = o.TLSFiles.Config("")
	return err
}

func (o *Options) readResource() error {
	const name = "OTEL_RESOURCE_ATTRIBUTES"
	pairs, err := parsePairs(os.Getenv(name))
	if err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	if service := os.Getenv("OTEL_SERVICE_NAME"); service != "" {
		pairs["service.name"] = service
	}
	o.Resource = slices.DeleteFunc(o.Resource, func(a Attribute) bool { return a.Text == "" || pairs[a.Key] != "" })
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		o.Resource = append(o.Resource, Attribute{Key: key, Text: pairs[key]})
	}
	return nil
}
