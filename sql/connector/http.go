package connector

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// The connectors for an existing HTTP API. A table with HTTPLookup serves only for lookups, and one
// with HTTPSink only for INSERT.
const (
	HTTPLookup = "http"
	HTTPSink   = "http-async-sink"
)

// APISection is the key of a lookup, and of a sink's deliver, that describes the API.
const APISection = "api"

// IsAPILookup reports whether the table has the connector HTTPLookup.
func (t *Table) IsAPILookup() bool {
	return t.Destination != nil && t.Destination.Connector == HTTPLookup
}

// IsAPISink reports whether the table has the connector HTTPSink.
func (t *Table) IsAPISink() bool { return t.Destination != nil && t.Destination.Connector == HTTPSink }

// IsAPI reports whether the table stands for an HTTP API.
func (t *Table) IsAPI() bool { return t.IsAPILookup() || t.IsAPISink() }

// These options are ignored. Requests are always asynchronous, and are retried without limit. An entry
// with a final dot is a prefix.
var (
	apiTuning       = []string{"http.logging.level", "http.security.oidc.token.expiry.reduction"}
	apiLookupTuning = []string{
		"async-polling", "asyncPolling", "url-args", "http.source.lookup.retry-strategy.",
		"http.source.lookup.response.thread-pool.size", "http.source.lookup.request-callback",
		"http.source.lookup.connection.timeout", "http.source.lookup.http-version",
	}
	apiSinkTuning = []string{
		"sink.parallelism", "sink.requests.", "sink.flush-buffer.", "http.sink.max-retries", "http.sink.retry-strategy.",
		"http.sink.writer.thread-pool.size", "http.sink.request-callback",
	}
)

// apiOptions collects the keys of the section api.
type apiOptions struct {
	*options
	// prefix begins the options that lookups and sinks spell differently.
	prefix   string
	settings []Setting
}

func (a *apiOptions) add(option syntax.Option, path ...string) {
	a.settings = append(a.settings, Setting{option.Pos, append([]string{APISection}, path...), option.Value})
}

// pass makes an option, if it is given, a key of the section.
func (a *apiOptions) pass(key string, path ...string) {
	if option, ok := a.take(key); ok {
		a.add(option, path...)
	}
}

// passChoice is pass for an option that has one of values.
func (a *apiOptions) passChoice(key, path string, values ...string) {
	if value := a.choose(key, values...); value != "" {
		a.add(syntax.Option{Pos: a.at, Value: value}, path)
	}
}

// refuse reports the options that begin with prefix as unsupported.
func (a *apiOptions) refuse(prefix, what, instead string) {
	if given := a.takePrefix(prefix); given != nil {
		a.report.Unsupported(given[0].Pos, what, instead)
	}
}

// refuseTrue reports an option as unsupported if it is true.
func (a *apiOptions) refuseTrue(key, instead string) {
	if a.isTrue(key) {
		a.report.Unsupported(a.at, "'"+key+"' = 'true'", instead)
	}
}

// parseAPI reads the options of a table whose connector, name, is HTTPLookup or HTTPSink.
func parseAPI(name string, def *syntax.CreateTable, o *options) Table {
	t := Table{Format: JSON, Destination: &Destination{Connector: name}}
	if name == HTTPLookup {
		t.apiLookup(def, &apiOptions{options: o, prefix: "http.source.lookup."})
	} else {
		t.apiSink(def, &apiOptions{options: o, prefix: "http.sink."})
	}
	o.ignore(apiTuning)
	o.refuseRest()
	return t
}

// connection takes the options that lookups and sinks share.
func (a *apiOptions) connection() {
	a.add(a.need("url", "https://HOST/PATH"), "url")
	a.urlMap()
	a.headers()
	if timeout, ok := a.take(a.prefix + "request.timeout"); ok {
		timeout.Value = Duration(timeout, a.report)
		a.add(timeout, "timeout")
	}

	a.pass(a.prefix+"success-codes", "success_codes")
	a.pass(a.prefix+"ignored-response-codes", "ignored_codes")
	if codes, ok := a.take(a.prefix + "retry-codes"); ok {
		if strings.TrimSpace(peek(codes)) == "" {
			codes.Value = "none"
		}
		a.add(codes, "retry_codes")
	}

	if ca, ok := a.take("http.security.cert.server"); ok && strings.Contains(peek(ca), ",") {
		a.report.Unsupported(ca.Pos, "a list of certificate files", "join them into one PEM file")
	} else if ok {
		a.add(ca, "tls", "ca")
	}
	a.pass("http.security.cert.client", "tls", "cert")
	a.pass("http.security.key.client", "tls", "key")
	a.pass("http.security.oidc.token.endpoint.url", "oauth", "url")
	a.pass("http.security.oidc.token.request", "oauth", "request")
	a.refuseTrue("http.security.cert.server.allowSelfSigned",
		"name the server's certificate in 'http.security.cert.server'")
	a.refuse("http.security.keystore.", "a keystore for an API",
		"name PEM files in 'http.security.cert.server', 'http.security.cert.client' and 'http.security.key.client'")

	a.pass("weir.api.hosts", "hosts")
	a.pass("weir.api.tls.server_name", "tls", "server_name")
	a.pass("weir.api.oauth.ca", "oauth", "ca")
	for _, file := range a.takePrefix("weir.api.header_files.") {
		a.add(file, "header_files", file.Key)
	}
	a.refusePrefix("weir.api.")
}

// urlMap takes a list such as customer:cid,order:oid, which has the placeholder for each column.
func (a *apiOptions) urlMap() {
	given, _ := a.read("http.request.url-map")
	for entry := range strings.FieldsFuncSeq(given.Value, func(r rune) bool { return r == ',' }) {
		column, name, _ := strings.Cut(entry, ":")
		column, name = strings.TrimSpace(column), strings.TrimSpace(name)
		if column == "" || name == "" {
			a.report.Errorf(given.Pos, "expected a list such as 'COLUMN:PLACEHOLDER,COLUMN:PLACEHOLDER'")
			return
		}
		a.add(syntax.Option{Pos: given.Pos, Value: column}, "placeholders", name)
	}
}

// headers takes the options for headers. Flink encodes the value of Authorization for basic
// authentication, unless the table says that it is complete.
func (a *apiOptions) headers() {
	isRaw := a.isTrue("http.source.lookup.use-raw-authorization-header")
	for _, header := range a.takePrefix(a.prefix + "header.") {
		switch name := strings.ToLower(header.Key); {
		case name == "content-type":
			a.add(header, "content_type")
		case name == "authorization" && !isRaw:
			a.add(header, "authorization")
		default:
			a.add(header, "headers", header.Key)
		}
	}
}

// apiLookup takes the options of a table for lookups.
func (t *Table) apiLookup(def *syntax.CreateTable, a *apiOptions) {
	a.connection()
	a.require("format", JSON)
	a.choose("lookup-request.format", JSON)
	a.choose("json.timestamp-format.standard", "SQL", "ISO-8601") // both are read
	a.choose("json.fail-on-missing-field", "false")
	a.passChoice("json.ignore-parse-errors", "lenient", "true", "false")

	// The placeholders decide the form of a request.
	a.choose(a.prefix+"query-creator", "http-generic-json-url", "http-generic-get-query", "http-generic-json-query")
	a.passChoice("lookup-method", "method", "GET", "POST", "PUT")
	a.pass("http.request.body-template", "body")
	a.pass(a.prefix+"request.thread-pool.size", "requests")
	if a.choose(a.prefix+"result-type", "single-value", "array") == "array" {
		a.add(syntax.Option{Pos: a.at, Value: "array"}, "result")
	}

	a.refuseTrue(a.prefix+"continue-on-error", "remove it, because an outage would count as a missing row; "+
		"list the statuses that mean no row in '"+a.prefix+"ignored-response-codes'")
	a.refuse(a.prefix+"proxy.", "a proxy for an API", "let 'url' name the API itself, or a reverse proxy")
	for _, ofSink := range []string{"insert-method", "http.sink.", "sink."} {
		a.refuse(ofSink, "an option of a sink in a table for lookups", "write 'connector' = '"+HTTPSink+"' for INSERT")
	}
	a.ignore(apiLookupTuning)
	t.Destination.Lookup = slices.Concat(a.settings, lookupOptions(a.options))
	t.upsertByKey(def)
}

// apiSink takes the options of a table for INSERT. Its key only keeps requests in order, so the table
// takes no updates even with a PRIMARY KEY.
func (t *Table) apiSink(def *syntax.CreateTable, a *apiOptions) {
	t.pass(a.options, "topic", "topic")
	a.legacyCodes()
	a.connection()
	t.Destination.RawBody = a.require("format", JSON, Raw) == Raw
	t.ISOValue = a.choose("json.timestamp-format.standard", "SQL", "ISO-8601") == "ISO-8601"
	checkEncoding(a.options, "json.")

	a.passChoice("insert-method", "method", "POST", "PUT", "PATCH", "DELETE")
	a.passChoice(a.prefix+"writer.request.mode", "mode", "batch", "single")
	a.pass("sink.requests.max-inflight", "requests")
	for _, s := range append(a.settings, a.batchSize()...) {
		t.Sink = append(t.Sink, Setting{s.Pos, append([]string{"deliver"}, s.Path...), s.Value})
	}

	if fields, ok := a.read("key.fields"); ok {
		t.KeyFields = strings.FieldsFunc(fields.Value, func(r rune) bool { return r == ';' })
	}
	if def.PrimaryKey != nil || t.KeyFields != nil {
		t.KeyFormat = JSON
	}
	a.ignore(apiSinkTuning)
	t.ownKeys(a.options)
}

// batchSize returns the key batch. Of Flink's two limits, the lower one applies.
func (a *apiOptions) batchSize() (batch []Setting) {
	least := 0
	for _, key := range []string{"sink.batch.max-size", a.prefix + "request.batch.size"} {
		given, ok := a.take(key)
		size, _ := strconv.Atoi(peek(given)) // 0 after an error, which the compiler then reports
		if ok && (batch == nil || size < least) {
			batch, least = []Setting{setting(given, "batch")}, size
		}
	}
	return batch
}

// legacyCodes takes the older options for the statuses of a sink. With a list of errors, any other
// status is a success, except for a redirect.
func (a *apiOptions) legacyCodes() {
	a.pass("http.sink.error.code.exclude", "ignored_codes")
	if codes, ok := a.read("http.sink.error.code"); ok && strings.TrimSpace(codes.Value) != "" {
		failing := strings.FieldsFunc(codes.Value, func(r rune) bool { return r == ',' || r == ' ' })
		codes.Value = "2XX,4XX,5XX,!" + strings.Join(failing, ",!")
		a.add(codes, "success_codes")
	}
}
