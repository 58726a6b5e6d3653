package oauthtoken

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/weirstream/weir/internal/remote/secret"
)

// Options say how to get a token.
type Options struct {
	// URL is that of the token endpoint, or a file: URL of a file with the token.
	URL      string
	ClientID string
	Secret   secret.Password
	Scopes   []string
	// Audience and Resource name the service that the token is for, unless they are empty.
	Audience, Resource string
	// Assertion, if it is given, proves the client's identity in place of Secret (RFC 7523, 2.2).
	// With JWTBearer it is the grant instead (2.1).
	Assertion Assertion
	JWTBearer bool
	// Form, if it is given, has all fields of the request, in place of the options above. A Client with
	// a Form must have no Pool.
	Form url.Values
	// Token, if it is given, is the access token itself, and no endpoint is asked.
	Token secret.Password
	TLS   TLS
	// RedirectsAnywhere lets the endpoint redirect a request to another server.
	RedirectsAnywhere bool
	// Timeout limits each request. Zero means 5 seconds.
	Timeout time.Duration
	Keys    Keys
	// Pool is nil if the client shares its tokens with no other.
	Pool *Pool
	// Transport is nil except in tests.
	Transport http.RoundTripper
}

// TLS has the files for an https endpoint. Its zero value trusts the system's authorities.
type TLS struct {
	CA, Cert, Key, ServerName string
	Stores                    *secret.Stores
}

// Keys are the configuration keys that errors name.
type Keys struct {
	URL, ClientID, Secret, Scopes string
	// Section has the other keys, such as tls.ca. It is empty if there are none.
	Section string
}

// SASLKeys returns the keys of a section such as kafka.sasl.
func SASLKeys(section string) Keys {
	return Keys{
		URL: section + ".token_url", ClientID: section + ".username", Secret: section + ".password",
		Scopes: section + ".scopes", Section: section + ".oauth",
	}
}

// identity returns a digest of the options that decide which token a request gets, if any. A secret
// counts with its file, because two files may be rotated at different times.
func (o *Options) identity() string {
	parts := []string{o.URL, o.ClientID, o.Audience, o.Resource, o.TLS.CA, o.TLS.Cert, o.TLS.ServerName}
	for _, p := range []secret.Password{o.Secret, o.Token, o.Assertion.JWT} {
		parts = append(parts, p.Literal)
		if p.File != nil {
			parts = append(parts, fmt.Sprint("file ", p.File))
		}
	}
	if o.Assertion.Given() {
		parts = append(parts, fmt.Sprintf("%t %#v", o.JWTBearer, o.Assertion.Signing))
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", parts, o.Scopes))
	return string(sum[:])
}

const (
	defaultTimeout = 5 * time.Second
	maxRedirects   = 9
	maxHeaderBytes = 64 << 10

	jwtBearerGrant = "urn:ietf:params:oauth:grant-type:jwt-bearer"
	assertionType  = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
)

// Client gets tokens and caches them. It keeps no connection open. Any goroutine may use it.
type Client struct {
	options Options
	cache   *Cache
	http    *http.Client
	signer  *signer
	// accepted is the style that the endpoint has accepted, or 0 before the first token.
	accepted atomic.Int32
}

// New returns a client. It neither connects nor reads a file.
func New(o Options) *Client {
	transport := o.Transport
	if transport == nil {
		files := secret.NewClientTLS(o.Keys.Section+".tls", o.TLS.CA, o.TLS.Cert, o.TLS.Key, o.TLS.Stores)
		transport = files.Transport(&http.Transport{
			Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaderBytes,
			TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, ServerName: o.TLS.ServerName},
		})
	}
	return &Client{
		options: o, cache: o.Pool.cache(o.identity()), signer: newSigner(o.Assertion.Signing, o.Keys.Section+".assertion"),
		http: &http.Client{Transport: transport, Timeout: cmp.Or(o.Timeout, defaultTimeout), CheckRedirect: o.redirect},
	}
}

// Format implements fmt.Formatter. It prints no secret.
func (c *Client) Format(s fmt.State, _ rune) { fmt.Fprint(s, "tokens from ", shownURL(c.options.URL)) }

// redirect is the redirect policy. The credentials never go from https to http. Without
// RedirectsAnywhere they also stay on the same server.
func (o *Options) redirect(next *http.Request, via []*http.Request) error {
	from, to := via[len(via)-1].URL, next.URL
	isSame := to.Scheme == from.Scheme && to.Host == from.Host
	isUpgrade := from.Scheme == "http" && to.Scheme == "https" && to.Hostname() == from.Hostname()
	isDowngrade := from.Scheme == "https" && to.Scheme != "https"
	if len(via) > maxRedirects || isDowngrade || !isSame && !isUpgrade && !o.RedirectsAnywhere {
		return http.ErrUseLastResponse
	}
	return nil
}

// Get returns a token as Cache.Get does. Its error is an *Error, or that of ctx.
func (c *Client) Get(ctx context.Context, stale func(Token) bool) (Token, error) {
	return c.cache.Get(ctx, c.fetch, stale)
}

func (c *Client) fetch(ctx context.Context) (*oauth2.Token, error) {
	o := &c.options
	if text := current(o.Token); text != "" {
		return givenToken(text, o.Keys.Section+".token")
	}
	if path, ok := FilePath(o.URL); ok {
		content, err := secret.Read(path)
		if err != nil {
			return nil, &Error{from: o.Keys.URL, what: err.Error()}
		}
		return givenToken(string(content), o.Keys.URL)
	}

	var failure *Error
	for _, s := range c.styles() {
		token, err := c.request(ctx, s)
		if err == nil {
			c.accepted.Store(int32(s))
			return token, nil
		}
		if failure == nil || err.doubt < failure.doubt {
			failure = err
		}
		if failure.doubt == certain {
			break
		}
	}
	return nil, failure
}

func current(p secret.Password) string { return p.File.Or(p.Literal) }

// FilePath returns the path in a file: URL. ok is false for any other URL.
func FilePath(address string) (path string, ok bool) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "file" {
		return "", false
	}
	return cmp.Or(u.Opaque, u.Path), true
}

// givenToken returns a token that another program has fetched. key is the setting that gives it.
func givenToken(text, key string) (*oauth2.Token, error) {
	text = strings.TrimSpace(text)
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, &Error{from: key, what: "expected one line of printable ASCII, without spaces or the word Bearer"}
	}
	return &oauth2.Token{AccessToken: text, Expiry: claimedExpiry(text)}, nil
}

// style is a way to send the client's ID and secret. Endpoints differ in the one that they take.
type style int32

const (
	// inHeader is basic authentication with both values URL-encoded, as RFC 6749 asks.
	inHeader style = iota + 1
	inBody
	// inRawHeader leaves out that encoding, as Kafka's Java client does by default.
	inRawHeader
)

// styles returns the styles to try, in order.
func (c *Client) styles() []style {
	both := c.options.ClientID + current(c.options.Secret)
	switch accepted := style(c.accepted.Load()); {
	case c.options.Form != nil, current(c.options.Secret) == "" && c.options.Assertion.Given():
		return []style{inBody}
	case accepted == inBody:
		return []style{inBody}
	case url.QueryEscape(both) == both && accepted != 0:
		return []style{inHeader}
	case url.QueryEscape(both) == both:
		return []style{inHeader, inBody}
	case accepted == inRawHeader:
		return []style{inRawHeader}
	}
	// An accepted inHeader proves little, because the last secret may have needed no encoding.
	return []style{inHeader, inBody, inRawHeader}
}

// request asks the endpoint once.
func (c *Client) request(ctx context.Context, s style) (*oauth2.Token, *Error) {
	o := &c.options
	assertion, err := c.assertion()
	if err != nil {
		return nil, &Error{from: shownURL(o.URL), what: err.Error()}
	}
	config := &clientcredentials.Config{
		TokenURL: o.URL, ClientID: o.ClientID, ClientSecret: current(o.Secret), Scopes: o.Scopes,
		EndpointParams: o.parameters(assertion), AuthStyle: oauth2.AuthStyleInHeader,
	}
	client := *c.http
	switch s {
	case inBody:
		config.AuthStyle = oauth2.AuthStyleInParams
	case inRawHeader:
		client.Transport = rawHeader{client.Transport, config.ClientID, config.ClientSecret}
	}

	token, err := exchange(ctx, &client, config)
	if err != nil {
		secrets := append(spellings(config.ClientID, config.ClientSecret), assertion)
		return nil, o.explain(err, append(secrets, o.secretsOfForm()...))
	}
	return token, nil
}

// secretsOfForm returns the values of Form that may be credentials, in each spelling.
func (o *Options) secretsOfForm() (secrets []string) {
	for name, values := range o.Form {
		for _, value := range values {
			if name != "grant_type" && name != "scope" {
				secrets = append(secrets, value, url.QueryEscape(value))
			}
		}
	}
	return secrets
}

// assertion returns the JWT for one request, or "" if there is to be none.
func (c *Client) assertion() (string, error) {
	if given := current(c.options.Assertion.JWT); given != "" || c.signer == nil {
		return strings.TrimSpace(given), nil
	}
	return c.signer.sign()
}

// parameters returns the fields of a request besides the scopes, the ID and the secret.
func (o *Options) parameters(assertion string) url.Values {
	fields := url.Values{}
	maps.Copy(fields, o.Form)
	if o.Audience != "" {
		fields.Set("audience", o.Audience)
	}
	if o.Resource != "" {
		fields.Set("resource", o.Resource)
	}
	if o.JWTBearer {
		fields.Set("grant_type", jwtBearerGrant)
		fields.Set("assertion", assertion)
	} else if assertion != "" {
		fields.Set("client_assertion_type", assertionType)
		fields.Set("client_assertion", assertion)
	}
	return fields
}

// spellings returns the forms in which a request has the secret, and a response may repeat it.
func spellings(id, password string) []string {
	basic := func(pair string) string { return base64.StdEncoding.EncodeToString([]byte(pair)) }
	escaped := url.QueryEscape(password)
	return []string{password, escaped, basic(id + ":" + password), basic(url.QueryEscape(id) + ":" + escaped)}
}

// rawHeader sends the credentials in the style inRawHeader.
type rawHeader struct {
	next         http.RoundTripper
	id, password string
}

// RoundTrip implements http.RoundTripper.
func (t rawHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth(t.id, t.password)
	return t.next.RoundTrip(r)
}
