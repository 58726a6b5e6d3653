package service

import (
	"net/http"
	"slices"

	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// With the section api, the records go to an existing HTTP API as plain JSON. This file compiles that
// section. api_row.go and api_split.go read a record, api_request.go joins records into a request, and
// api_destination.go sends it. api_batches.go and api_single.go have the writers of the two modes.

// The parts of a request that a record can give. The field for each has the name partPrefix + part.
const (
	partURL, partMethod, partHeaders, partBody = "url", "method", "headers", "body"

	partPrefix = "__weir_"
)

// defaultRequests is Flink's default.
const defaultRequests, maxRequests = 50, 1000

// keyPlaceholder stands for the idempotency key of the request, in the URL.
const keyPlaceholder = "weir.idempotency_key"

var (
	parts   = []string{partURL, partMethod, partHeaders, partBody}
	methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
)

func apiProperty() verb.Property {
	return verb.Property{
		Name: endpoint.APIKey, Form: verb.Section,
		Doc: "Sends the values as plain JSON to an existing HTTP API, in place of a service.",
		Keys: endpoint.APIProperties(
			verb.Property{Name: "method", Enum: methods, Doc: "`POST` by default."},
			verb.Property{Name: "mode", Enum: []string{"batch", "single"},
				Doc: "`batch`, the default, sends a JSON array of values. `single` makes a request for each value."},
			verb.Property{Name: "requests",
				Doc: "Most requests of an instance in flight, from 1 to 1000; 50 by default."},
			verb.Property{Name: "from_row", Form: verb.Strings, Doc: "The parts of its request that a value gives: " +
				"`url`, `method`, `headers` or `body`. Each is in a field such as `__weir_url`, which is not sent."},
		),
	}
}

// API is the compiled section api.
type API struct {
	*httpapi.API
	isSingle bool
	// requests is the most that an instance has in flight.
	requests int
	// fromRow has the parts that a record may give.
	fromRow []string
}

// compileAPI compiles the section api of deliver.
func compileAPI(c *kind.Compiler, deliver verb.Arg, sink *kind.Sink) *API {
	section := deliver.Get(endpoint.APIKey)
	a := &API{
		API:      endpoint.ParseAPI(c.Values, section, http.MethodPost),
		isSingle: section.Get("mode").Text == "single", requests: defaultRequests,
	}
	if requests := section.Get("requests"); requests.Given() {
		a.requests = int(c.Values.Int(requests, 1, maxRequests))
	}
	for _, other := range deliver.Items {
		if other.Name != endpoint.APIKey && other.Name != "batch" {
			c.Errorf(other, "is for a service, and cannot stand beside api; use the option of the API")
		}
	}
	for _, part := range section.Get("from_row").Items {
		if !slices.Contains(parts, part.Text) {
			c.Errorf(part, "%q is not a part of a request, expected url, method, headers or body", part.Text)
		}
		a.fromRow = append(a.fromRow, part.Text)
	}
	if slices.Contains(a.fromRow, partURL) {
		endpoint.RequireHosts(c.Values, section)
	}

	sink.RequireObjects(c.Errorf, section)
	if sink.WritesTable() {
		c.Errorf(section, "an API cannot take the deletions of a table; %s", kind.AsStream)
	}
	if a.URL != nil {
		a.checkPlaceholders(c, section.Get("url"), sink.Types)
	}
	return a
}

// checkPlaceholders reports a placeholder that no value can fill. types may be nil.
func (a *API) checkPlaceholders(c *kind.Compiler, url verb.Arg, types *kind.Types) {
	if a.URL.IsWhole() {
		c.Errorf(url, "has no host; write a URL here, and let each row give its own in a column url STRING METADATA")
	}
	for _, name := range a.URL.Names {
		column := a.Column(name)
		if name != keyPlaceholder && types != nil && !types.Open && kind.IndexOfField(types.Fields, column) < 0 {
			c.Errorf(url, "a placeholder stands for the column %s, which the rows lack; "+
				"add that column, or correct the placeholder", column)
		}
	}
}
