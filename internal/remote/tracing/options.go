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

	"github.com/weirstream/weir/internal/remote/secret"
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
	// Sample is the probability with which Tracer.Sample traces an operation that is not already part
	// of a trace.
	Sample float64
	// Resource describes the process.
	Resource []Attribute
	// Ignored lists the variables that ReadEnvironment could not use.
	Ignored []Ignored
}

// Ignored is a variable with an invalid value.
type Ignored struct {
	Variable string
	// Reason completes a sentence that begins with the variable. It quotes no secret.
	Reason string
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
		if value == "" || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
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
	for i, entry := range strings.FieldsFunc(strings.TrimPrefix(text, "\ufeff"),
		func(r rune) bool { return r == ',' || r == '\n' }) {
		if strings.TrimSpace(entry) == "" {
			continue
		}
		name, value, found := strings.Cut(entry, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if name == "" || !found || err != nil {
			return nil, fmt.Errorf("entry %d is not NAME=VALUE; write a comma in a value as %%2C, "+
				"and a percent sign as %%25", i+1)
		}
		pairs[name] = value
	}
	return pairs, nil
}

// variable returns the name and the value of an exporter's setting in the environment. The variable
// for traces takes precedence over the one for all signals.
func variable(setting string) (name, value string) {
	name = "OTEL_EXPORTER_OTLP_TRACES_" + setting
	if os.Getenv(name) == "" {
		name = "OTEL_EXPORTER_OTLP_" + setting
	}
	return name, strings.TrimSpace(os.Getenv(name))
}

// ReadEnvironment completes o from OpenTelemetry's variables. The URL and the headers that o has
// take precedence. The resource attributes of the environment replace those in o.
//
// As OpenTelemetry specifies, an invalid variable must not stop the application: it is added to
// o.Ignored, and its default applies. o.URL stays empty if the variables name no usable collector.
// The only error is that nothing names a collector.
func (o *Options) ReadEnvironment() error {
	o.readHeaders()
	o.readTransport()
	o.readTLS()
	o.readResource()
	return o.readURL()
}

func (o *Options) ignore(variable, format string, args ...any) {
	o.Ignored = append(o.Ignored, Ignored{variable, fmt.Sprintf(format, args...)})
}

// readURL takes the collector's URL from the environment, unless o has one. The URL stays empty,
// which turns tracing off, if the endpoint is invalid or is meant for gRPC.
func (o *Options) readURL() error {
	if o.URL != "" {
		return nil
	}
	switch name, protocol := variable("PROTOCOL"); strings.ToLower(protocol) {
	case "", "http/protobuf":
	case "grpc":
		o.ignore(name, "is grpc, but Weir sends OTLP over HTTP, so tracing is off; "+
			"set tracing.endpoint to the collector's HTTP port, usually 4318")
		return nil
	default:
		o.ignore(name, "is %q; Weir sends http/protobuf", protocol)
	}
	name, endpoint := variable("ENDPOINT")
	if endpoint == "" {
		return fmt.Errorf("there is no collector: set tracing.endpoint or %s", name)
	}
	// As OpenTelemetry specifies, the variable for all signals is a base URL, while the one for
	// traces is used as it is.
	if !strings.Contains(name, "TRACES") {
		endpoint = strings.TrimSuffix(endpoint, "/") + tracesPath
	}
	if _, invalid := TracesURL(endpoint); invalid != nil {
		o.ignore(name, "%v; tracing is off", invalid)
	} else {
		o.URL = endpoint
	}
	return nil
}

// readHeaders sets o.Header to the headers from the environment, overridden by those that o.Header
// already has. The exception is if HeaderFile is set. o.Header then holds a copy of that file, which
// is dropped here because each request reads the file again. If the copy stayed, a header that is
// later removed from the file would still be sent.
func (o *Options) readHeaders() {
	name, text := variable("HEADERS")
	header, err := ParseHeaders(text)
	if err != nil {
		o.ignore(name, "%v; none of its headers are sent", err)
		header = http.Header{}
	}
	if o.HeaderFile == nil {
		maps.Copy(header, o.Header)
	}
	o.Header = header
}

// readTransport reads the compression and the timeout. A timeout of 0 means the default.
func (o *Options) readTransport() {
	switch name, compression := variable("COMPRESSION"); strings.ToLower(compression) {
	case "", "none":
	case "gzip":
		o.Gzip = true
	default:
		o.ignore(name, "is %q, expected gzip or none; traces are not compressed", compression)
	}
	name, text := variable("TIMEOUT")
	millis, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 31)
	if err != nil {
		o.ignore(name, "is %q, expected milliseconds; the timeout is %v", text, defaultTimeout)
		millis = 0
	}
	o.Timeout = cmp.Or(time.Duration(millis)*time.Millisecond, defaultTimeout)
}

func (o *Options) readTLS() {
	o.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	if name, file := variable("CERTIFICATE"); file != "" {
		o.TLSFiles.Roots = secret.Authorities(secret.Source{Setting: name, Paths: []string{file}})
		o.checkFiles(name, o.TLSFiles.Roots.Check())
	}
	certName, cert := variable("CLIENT_CERTIFICATE")
	keyName, key := variable("CLIENT_KEY")
	if names := certName + " and " + keyName; cert != "" || key != "" {
		o.TLSFiles.Pair = secret.KeyPair(secret.Source{Setting: names, Paths: []string{cert, key}})
		o.checkFiles(names, o.TLSFiles.Pair.Check())
	}
}

// checkFiles adds an entry to o.Ignored if err says that TLS files cannot be used. Unlike other invalid
// settings, they stay configured, so requests fail. Falling back to the default would trust the
// system's certificate authorities instead of the one that the user named.
func (o *Options) checkFiles(variables string, err error) {
	if err != nil {
		o.ignore(variables, "cannot be used: %v; traces are dropped until that is fixed", errors.Unwrap(err))
	}
}

// readResource merges the attributes of the environment into o.Resource, replacing those with the
// same key. OTEL_SERVICE_NAME takes precedence over a service.name in the list. Attributes without
// a text are dropped.
func (o *Options) readResource() {
	const name = "OTEL_RESOURCE_ATTRIBUTES"
	pairs, err := parsePairs(os.Getenv(name))
	if err != nil {
		o.ignore(name, "%v; none of its attributes are sent", err)
		pairs = map[string]string{}
	}
	maps.DeleteFunc(pairs, func(_, value string) bool { return value == "" })
	if service := os.Getenv("OTEL_SERVICE_NAME"); service != "" {
		pairs["service.name"] = service
	}
	o.Resource = slices.DeleteFunc(o.Resource, func(a Attribute) bool { return a.Text == "" || pairs[a.Key] != "" })
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		o.Resource = append(o.Resource, Attribute{Key: key, Text: pairs[key]})
	}
}
