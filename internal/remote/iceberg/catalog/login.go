package catalog

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/oauthtoken"
	"github.com/weirstream/weir/internal/remote/secret"
)

// login proves the job's identity to the catalog: with a token, with AWS's signature, or with both.
// It follows only the job's own options, so a catalog cannot direct a secret elsewhere.
type login struct {
	options map[string]string
	// tokens is nil without the option credential. used and refused are the serials of two tokens.
	tokens        *oauthtoken.Client
	used, refused int
	// signer is nil without SigV4.
	signer *signer
}

func newLogin(c iceberg.Catalog, transport http.RoundTripper) *login {
	l, kind := &login{options: c.Options}, strings.ToLower(c.Options[iceberg.AuthType])
	if kind == "none" {
		return &login{}
	}
	if kind == "sigv4" || strings.EqualFold(c.Options[iceberg.SigV4], "true") {
		l.signer = &signer{options: c.Options}
	}
	if c.Options[iceberg.Credential] != "" {
		l.tokens = newTokens(c, transport)
	}
	return l
}

func newTokens(c iceberg.Catalog, transport http.RoundTripper) *oauthtoken.Client {
	id, password, hasID := strings.Cut(c.Options[iceberg.Credential], ":")
	if !hasID {
		id, password = "", id
	}
	root := strings.TrimSuffix(c.URI, "/") + "/"
	return oauthtoken.New(oauthtoken.Options{
		URL: cmp.Or(c.Options[iceberg.TokenURI], root+"v1/oauth/tokens"), ClientID: id,
		Secret: secret.Password{Literal: password}, Scopes: strings.Fields(cmp.Or(c.Options[iceberg.Scope], "catalog")),
		Audience: c.Options[iceberg.Audience], Resource: c.Options[iceberg.Resource],
		Transport: catalogHeaders{transport, root, c.Options},
		Keys: oauthtoken.Keys{
			URL: iceberg.TokenURI, ClientID: iceberg.Credential, Secret: iceberg.Credential, Scopes: iceberg.Scope,
		},
	})
}

// catalogHeaders adds the configured headers to a request for a token, if that goes to the catalog.
// One of them may select the tenant.
type catalogHeaders struct {
	next    http.RoundTripper
	root    string
	options map[string]string
}

// RoundTrip implements http.RoundTripper.
func (h catalogHeaders) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.String(), h.root) {
		r = r.Clone(r.Context())
		setHeaders(r, h.options)
	}
	return h.next.RoundTrip(r)
}

func setHeaders(r *http.Request, options map[string]string) {
	for option, value := range options {
		if name, ok := strings.CutPrefix(option, iceberg.HeaderPrefix); ok {
			r.Header.Set(name, value)
		}
	}
}

// authorize must be the last change to r, whose content is body.
func (l *login) authorize(r *http.Request, body []byte) error {
	token := l.options[iceberg.Token]
	if l.tokens != nil {
		fetched, err := l.tokens.Get(r.Context(), func(t oauthtoken.Token) bool { return t.Serial == l.refused })
		if err != nil {
			return err
		}
		token, l.used = fetched.Text, fetched.Serial
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	if l.signer == nil {
		return nil
	}
	return l.signer.sign(r, body)
}

// renew drops the token and the keys of the last request, and reports whether the next gets others.
func (l *login) renew() bool {
	l.refused = l.used
	if l.signer != nil {
		l.signer.keys = nil
	}
	return l.tokens != nil || l.signer != nil
}

// secretsOf returns the texts that an error must not show, although a server may repeat them.
func secretsOf(r *http.Request, options map[string]string) (secrets []string) {
	for _, name := range []string{"Authorization", originalAuthorization, "X-Amz-Security-Token"} {
		secrets = append(secrets, strings.TrimPrefix(r.Header.Get(name), "Bearer "))
	}
	for option, value := range options {
		if strings.HasPrefix(option, iceberg.HeaderPrefix) {
			secrets = append(secrets, value)
		}
	}
	return secrets
}
