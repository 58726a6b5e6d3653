package config

import (
	"errors"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/tracing"
)

// Tracing configures the export of traces to an OpenTelemetry collector.
type Tracing struct {
	Enable   bool    `key:"enable" default:"false" doc:"Sends traces of checkpoints and calls. If this key is not given, an endpoint turns tracing on. Weir reads the OTEL_ variables only while tracing is on."`
	Endpoint string  `key:"endpoint" doc:"URL of a collector for OTLP over HTTP, such as http://collector:4318. A URL without a path gets /v1/traces. The default is OTEL_EXPORTER_OTLP_ENDPOINT."`
	Sample   float64 `key:"sample" default:"0.01" doc:"Fraction of the calls that are traced. If a call's records have a traceparent header, its sampled flag decides instead. Every checkpoint is traced."`
	Headers  string  `key:"headers" secret:"true" doc:"Headers for the collector as NAME=VALUE, separated by commas or line breaks. Values are percent-decoded."`

	// HeadersFile has the content of the file that the key headers_file names, and reads it again
	// after a change. It is nil if that key is not set.
	HeadersFile *secret.Text
}

// TracingOptions returns the options of the tracer for a process with the given instance name and
// version. It returns nil if tracing is off, or if the environment names no usable collector.
func (c *Config) TracingOptions(instance, version string) (*tracing.Options, error) {
	o, err := c.readTracing(instance, version)
	if o == nil || o.URL == "" {
		return nil, err
	}
	return o, err
}

// tracingWarnings returns a warning for each OpenTelemetry variable that cannot be used.
func (c *Config) tracingWarnings() (warnings []Fault) {
	if o, _ := c.readTracing("", ""); o != nil { // validateTracing reports the error
		for _, v := range o.Ignored {
			warnings = append(warnings, Fault{Place: "environment", Key: v.Variable, Message: v.Reason})
		}
	}
	return warnings
}

// readTracing builds the options from the section tracing and the OTEL_ variables. It returns nil
// if tracing is off. An endpoint turns tracing on, unless tracing.enable is explicitly false. While
// tracing is on, the options are not nil even if there is an error, and their URL may be empty.
func (c *Config) readTracing(instance, version string) (*tracing.Options, error) {
	t := c.Tracing
	if on := t.Enable || t.Endpoint != "" && c.origins["tracing.enable"].Layer == "default"; !on {
		return nil, nil
	}
	o := &tracing.Options{Sample: t.Sample, Resource: []tracing.Attribute{
		{Key: "service.name", Text: "weir"}, {Key: "service.instance.id", Text: instance},
		{Key: "service.version", Text: version},
		{Key: "weir.job", Text: c.Job},
	}}
	var badURL, badHeaders error
	if t.Endpoint != "" {
		o.URL, badURL = tracing.TracesURL(t.Endpoint)
	}
	o.HeaderFile = t.HeadersFile
	o.Header, badHeaders = tracing.ParseHeaders(t.Headers)
	return o, errors.Join(badURL, badHeaders, o.ReadEnvironment())
}

// validateTracing checks the endpoint and the headers even if tracing is off, and then the OTEL_
// variables. It returns after an error in the endpoint or the headers, because the final call of
// TracingOptions would report the same error a second time.
func (c *Config) validateTracing(check checker) {
	t := &c.Tracing
	if _, err := tracing.TracesURL(t.Endpoint); t.Endpoint != "" && err != nil {
		check(false, "tracing.endpoint", "%v", err)
		t.Endpoint = redacted // it may hold a secret, and even an invalid configuration can be displayed
		return
	}
	if _, err := tracing.ParseHeaders(t.Headers); err != nil {
		check(false, "tracing.headers", "%v", err)
		return
	}
	_, err := c.TracingOptions("", "")
	check(err == nil, "tracing", "%v", err)
}
