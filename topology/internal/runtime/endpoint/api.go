package endpoint

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/oauthtoken"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/verb"
)

// APIKey is the name of the section that describes an existing HTTP API, in a lookup or in deliver.
const APIKey = "api"

// IdempotencyHeader is the header by which an API recognizes a repeated request of a sink.
const IdempotencyHeader = "Idempotency-Key"

const defaultAPITimeout = 30 * time.Second

// APIProperties returns the keys of the section api that lookups and sinks share, followed by further
// ones. A trial run leaves out a secret whose variable is not set, so none of them is required here.
// Package config requires them where they are needed.
func APIProperties(further ...verb.Property) []verb.Property {
	ofService := slices.DeleteFunc(Properties(), func(p verb.Property) bool {
		return p.Name == "url" || p.Name == "socket" || p.Name == "timeout"
	})
	return slices.Concat([]verb.Property{
		{Name: "url", Changeable: true, Secret: true,
			Doc: "The `http` or `https` URL. A placeholder such as `{{id}}` in its path or query stands for a column."},
		{Name: "placeholders", Form: verb.Map, Changeable: true,
			Doc: "The column for each placeholder of `url` that has another name."},
		{Name: "hosts", Changeable: true,
			Doc: "The servers that the URL of a row may name, as in `https://a.example.com;https://*.example.org`."},
		{Name: "timeout", Changeable: true, Doc: "The limit for one request; 30s by default."},
		{Name: "content_type", Changeable: true, Doc: "The type of a request's body; `application/json` by default."},
		{Name: "authorization", Changeable: true, Secret: true,
			Doc: "`USER:PASSWORD` for basic authentication, or a value with its scheme, such as `Bearer TOKEN`."},
		{Name: "oauth", Form: verb.Section, Changeable: true, Doc: "Gets a bearer token, and renews it.",
			Keys: []verb.Property{
				{Name: "url", Changeable: true, Secret: true, Doc: "The URL of the token endpoint."},
				{Name: "request", Changeable: true, Secret: true,
					Doc: "The form to post there, such as `grant_type=client_credentials&client_id=ID&client_secret=SECRET`."},
				{Name: "ca", Changeable: true, Doc: "The PEM file of the authorities to trust for that endpoint."},
			}},
		{Name: "success_codes", Changeable: true, Doc: "The statuses of a success, as in `2XX,!203`; `2XX` by default."},
		{Name: "ignored_codes", Changeable: true, Doc: "The statuses that count as a success without a body."},
		{Name: "retry_codes", Changeable: true, Doc: "The statuses of an outage, or `none`; `5XX` by default. " +
			"Redirects, 401, 403, 404, 408, 429, 502, 503 and 504 always are, unless they count as a success."},
	}, ofService, further)
}

// ParseAPI checks a section that has the keys of APIProperties, and the key method. It reads no files,
// and its errors quote no secret.
func ParseAPI(c *verb.Compiler, section verb.Arg, defaultMethod string) *httpapi.API {
	a := &httpapi.API{
		Method: cmp.Or(section.Get("method").Text, defaultMethod), Columns: map[string]string{},
		ContentType: cmp.Or(section.Get("content_type").Text, "application/json"),
		Success:     parseCodes(c, section.Get("success_codes"), "2XX"),
		Ignored:     parseCodes(c, section.Get("ignored_codes"), httpapi.NoCodes),
		Retry:       parseCodes(c, section.Get("retry_codes"), "5XX"),
	}
	if err := service.CheckHeaderValue(a.ContentType); err != nil {
		c.Errorf(section.Get("content_type"), "%v", err)
	}
	for _, item := range section.Get("placeholders").Items {
		a.Columns[item.Name] = item.Text
	}

	parseServers(c, section, a)
	parseAPIHeaders(c, section, a)
	a.OAuth = parseOAuth(c, section.Get("oauth"))
	hasSecrets := a.OAuth != nil || len(a.Endpoint.Headers)+len(a.Endpoint.HeaderFiles) > 0
	if a.URL != nil && a.Endpoint.URL == "" && hasSecrets {
		c.Errorf(section.Get("hosts"), "headers and tokens go to one server only; "+
			"list one host without *, or use a table for each")
	}
	a.Endpoint = a.Endpoint.Watched()
	return a
}

// parseServers reads the keys that tell which servers get requests, and how they are reached.
func parseServers(c *verb.Compiler, section verb.Arg, a *httpapi.API) {
	address, hosts := section.Get("url"), section.Get("hosts")
	var err error
	if hosts.Given() {
		if a.Hosts, err = httpapi.ParseHosts(hosts.Text); err != nil {
			c.Errorf(hosts, "%v", err)
		}
	}
	if address.Given() {
		if a.URL, err = httpapi.ParseURL(address.Text); err != nil {
			c.Errorf(address, "%v", err)
		}
	}

	e := &a.Endpoint
	e.Timeout, e.Network = defaultAPITimeout, c.Network
	if timeout := section.Get("timeout"); timeout.Given() {
		e.Timeout = c.Duration(timeout, time.Millisecond)
	}
	if a.URL != nil {
		e.URL = cmp.Or(a.URL.Origin, a.Hosts.Only())
	}

	checked := e.URL
	if a.URL == nil || hosts.Given() { // any request may need TLS
		checked = "https:"
	}
	e.TLS = parseTLS(c, section.Get("tls"), checked)
}

// RequireHosts reports an API whose rows give their URLs, unless it lists the allowed hosts.
func RequireHosts(c *verb.Compiler, section verb.Arg) {
	if hosts := section.Get("hosts"); !hosts.Given() {
		c.Errorf(hosts, "is missing, but each row gives its URL; list the servers that it may name, "+
			"as in 'weir.api.hosts' = 'https://a.example.com;https://b.example.com'")
	}
}

// withScheme matches a value of the header Authorization that is complete, such as "Bearer abc".
var withScheme = regexp.MustCompile(`^[A-Za-z][\w-]* `)

// parseAPIHeaders reads headers, header_files and authorization.
func parseAPIHeaders(c *verb.Compiler, section verb.Arg, a *httpapi.API) {
	e, seen := &a.Endpoint, map[string]bool{}
	e.Headers = parseHeaders(c, section.Get("headers"), seen)
	e.HeaderFiles = parseHeaders(c, section.Get("header_files"), seen)
	if seen[strings.ToLower(IdempotencyHeader)] {
		c.Errorf(section, "a fixed %s would make the API drop all requests but the first; remove it", IdempotencyHeader)
	}

	given := section.Get("authorization")
	if !given.Given() {
		return
	}
	value := strings.TrimSpace(given.Text)
	if err := service.CheckHeaderValue(value); err != nil {
		c.Errorf(given, "%v", err)
	} else if seen["authorization"] {
		c.Errorf(given, "the header Authorization is set twice; remove one")
	}
	if !withScheme.MatchString(value) {
		_, password, _ := strings.Cut(value, ":")
		a.Secrets = append(a.Secrets, value, password)
		value = "Basic " + base64.StdEncoding.EncodeToString([]byte(value))
	}
	if e.Headers == nil {
		e.Headers = map[string]string{}
	}
	e.Headers["Authorization"] = value
}

// parseOAuth returns nil unless the section has both its URL and its request.
func parseOAuth(c *verb.Compiler, section verb.Arg) *oauthtoken.Client {
	address, request := section.Get("url"), section.Get("request")
	if !address.Given() || !request.Given() {
		return nil
	}
	if _, err := service.ParseURL(address.Text); err != nil {
		c.Errorf(address, "%v", err)
	}
	form, err := url.ParseQuery(request.Text)
	if err != nil || form.Get("grant_type") == "" {
		c.Errorf(request, "is not a form with a grant_type, expected one such as "+
			"grant_type=client_credentials&client_id=ID&client_secret=SECRET, with its values percent-encoded")
	}

	o := oauthtoken.Options{
		URL: address.Text, Form: form, TLS: oauthtoken.TLS{CA: section.Get("ca").Text},
		Keys: oauthtoken.Keys{
			URL: "the URL of the token endpoint", ClientID: "client_id", Secret: "client_secret", Scopes: "scope",
			Section: "oauth",
		},
	}
	if c.Network != nil {
		o.Transport = &http.Transport{DialContext: c.Network.Dial, DisableKeepAlives: true}
	}
	return oauthtoken.New(o)
}

func parseCodes(c *verb.Compiler, given verb.Arg, byDefault string) httpapi.Codes {
	codes, err := httpapi.ParseCodes(cmp.Or(given.Text, byDefault))
	if err != nil {
		c.Errorf(given, "%v", err)
	}
	return codes
}
