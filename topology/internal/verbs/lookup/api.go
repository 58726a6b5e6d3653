package lookup

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// With the section api, a lookup asks an existing HTTP API in place of a database. This file compiles
// that section, and encodes the request for a key. api_reply.go decodes the reply, and api_store.go
// makes the requests.

const (
	// defaultAPIBatch is lower than defaultBatch, because each key needs a request of its own.
	defaultAPIBatch              = 100
	defaultRequests, maxRequests = 8, 1000
)

func apiProperty() verb.Property {
	return verb.Property{
		Name: endpoint.APIKey, Form: verb.Section, Doc: "The HTTP API to ask, with one request for each key.",
		Keys: endpoint.APIProperties(
			verb.Property{Name: "name", Required: true, Doc: "Names the API in plans, messages and tests."},
			verb.Property{Name: "method", Changeable: true, Enum: []string{http.MethodGet, http.MethodPost, http.MethodPut},
				Doc: "`GET` by default. Without placeholders, `GET` sends the key as parameters, and the others as JSON."},
			verb.Property{Name: "body", Changeable: true, Secret: true,
				Doc: "The JSON of a `POST` or `PUT`, in which a placeholder such as `{{id}}` stands for a column."},
			verb.Property{Name: "result", Changeable: true, Enum: []string{"object", "array"},
				Doc: "Whether a reply is one row, as by default, or a list of rows."},
			verb.Property{Name: "lenient", Changeable: true, Enum: []string{"true", "false"},
				Doc: "`true` takes a value that does not fit its type as null, and an invalid reply as no row."},
			verb.Property{Name: "requests", Changeable: true,
				Doc: "Most requests of an instance in flight, from 1 to 1000; 8 by default."},
		),
	}
}

// AsksAPI reports whether an operator with these arguments is a lookup in an API.
func AsksAPI(operator []verb.Arg) bool {
	return verb.Arg{Items: operator}.Get(Name).Get(endpoint.APIKey).Given()
}

// api is the compiled section api.
type api struct {
	*httpapi.API
	// body has no placeholders and no text unless hasBody is true.
	body    httpapi.Template
	hasBody bool
	// inURL and inBody have, for each placeholder, the index of its column in the key. Without a body
	// and placeholders, the request has the whole key.
	inURL, inBody    []int
	isArray, lenient bool
	requests         int
}

func (a *api) sendsWholeKey() bool { return a.inURL == nil && !a.hasBody }

// sends reports whether a request has part i of the key.
func (a *api) sends(i int) bool {
	return a.sendsWholeKey() || slices.Contains(a.inURL, i) || slices.Contains(a.inBody, i)
}

// readAPI compiles the section api, except for its placeholders, which need the key.
func (c *compiler) readAPI(section verb.Arg) {
	if endpoint.TableSection(c.section).Given() {
		c.Errorf(section, "cannot stand beside postgres or mysql; remove one")
	}
	if timeout := c.section.Get("timeout"); timeout.Given() {
		c.Errorf(timeout, "is for a database; set 'http.source.lookup.request.timeout' (api.timeout in a pipeline file)")
	}

	a := &api{
		API: endpoint.ParseAPI(c.Compiler, section, http.MethodGet), requests: defaultRequests,
		isArray: section.Get("result").Text == "array", lenient: section.Get("lenient").Text == "true",
	}
	if requests := section.Get("requests"); requests.Given() {
		a.requests = int(c.Int(requests, 1, maxRequests))
	}
	if a.URL != nil && a.URL.IsWhole() {
		endpoint.RequireHosts(c.Compiler, section)
	}
	if given := section.Get("body"); given.Given() {
		var err error
		if a.body, err = httpapi.ParseBody(given.Text); err != nil {
			c.Errorf(given, "%v", err)
		} else if a.Method == http.MethodGet {
			c.Errorf(given, "GET has no body; choose the method POST, or put the placeholders into the URL")
		}
		a.hasBody, a.Secrets = true, append(a.Secrets, httpapi.SecretsOf(a.body)...)
	}
	c.api, c.table.Name.Table, c.table.Timeout = a, section.Get("name").Text, a.Endpoint.Timeout
}

// readPlaceholders finds the column of each placeholder in the key.
func (c *compiler) readPlaceholders(section verb.Arg) {
	indexIn := func(given verb.Arg, column string) int {
		i := slices.IndexFunc(c.table.Key, func(f schema.Field) bool { return f.Name == column })
		if i < 0 {
			c.Errorf(given, "a placeholder stands for the column %s, but the lookup has no value for it; "+
				"compare that column with = in the join, or correct the placeholder", column)
		}
		return i
	}

	if a := c.api; a.URL != nil {
		for _, name := range a.URL.Names {
			a.inURL = append(a.inURL, indexIn(section.Get("url"), a.Column(name)))
		}
	}
	for _, name := range c.api.body.Names {
		c.api.inBody = append(c.api.inBody, indexIn(section.Get("body"), name))
	}
}

// requestFor encodes the request for a key.
func (l *lookup) requestFor(key dblookup.Key) (_ *httpapi.Request, err error) {
	a := l.api
	r := &httpapi.Request{Method: a.Method, MaxReplyBytes: dblookup.MaxBytes}
	values := make([]string, len(a.inURL))
	for n, i := range a.inURL {
		values[n] = string(key[i])
	}
	if a.URL.IsWhole() {
		r.URL, err = a.Hosts.Check(values[0])
		r.Secrets = httpapi.SecretsOfURL(r.URL)
	} else {
		r.URL, err = a.URL.Fill(values)
	}

	switch {
	case err != nil:
		return nil, err
	case a.hasBody:
		r.Body = []byte(a.body.Fill(func(n int) string { return string(l.partAsJSON(key, a.inBody[n])) }))
	case !a.sendsWholeKey():
	case a.Method == http.MethodGet:
		for i, f := range l.table.Key {
			err = cmp.Or(err, httpapi.AddParameter(r.URL, f.Name, string(key[i])))
		}
	default:
		r.Body = l.keyAsJSON(key)
	}
	return r, err
}

func (l *lookup) keyAsJSON(key dblookup.Key) []byte {
	members := object{}
	for i, f := range l.table.Key {
		members[f.Name] = l.partAsJSON(key, i)
	}
	text, _ := json.Marshal(members) // each member is valid JSON
	return text
}

// partAsJSON returns part i of a key as a JSON value.
func (l *lookup) partAsJSON(key dblookup.Key, i int) []byte {
	bare := []schema.Kind{schema.Bool, schema.Int, schema.Float, schema.Decimal}
	if slices.Contains(bare, l.table.Key[i].Type.Kind) && json.Valid(key[i]) { // NaN is not
		return key[i]
	}
	text, _ := json.Marshal(string(key[i])) // a string cannot fail
	return text
}
