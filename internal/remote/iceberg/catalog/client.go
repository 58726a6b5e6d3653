// Package catalog is the client of an Iceberg REST catalog, for one table. It repeats only requests
// that the catalog has refused, because only its caller can find out what a failed commit did.
//
// Catalogs differ in what they demand. The client tells that by the status of a refusal, and knows
// no catalog by name. icebergtest.Profiles has the differences of the common ones.
package catalog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/retryafter"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
	"github.com/weirstream/weir/internal/remote/oauthtoken"
)

const (
	// maxResponseBytes limits a response, and so the metadata of a table.
	maxResponseBytes = 64 << 20
	requestTimeout   = 2 * time.Minute
	// maxPause limits the pause that a catalog can ask for with Retry-After.
	maxPause = 5 * time.Minute
	// askAgainAfter is the time for which a catalog that cannot vend credentials is not asked for them.
	askAgainAfter = 10 * time.Minute
)

// Client belongs to one goroutine at a time.
type Client struct {
	// Now is time.Now except in tests.
	Now func() time.Time

	target *iceberg.Target
	http   *http.Client
	login  *login
	// settings are the options, merged with the catalog's defaults and overrides. They are nil before
	// the first response.
	settings map[string]string
	// refusedVending is the last time that a load succeeded only without asking for credentials.
	refusedVending time.Time
	// hasVended is true once a load has brought the credentials that it asked for.
	hasVended bool
	// Until pausedUntil, each request fails with pauseCause and is not sent.
	pausedUntil time.Time
	pauseCause  error
}

// New returns the client for the table of t. It does no I/O. transport is nil except in tests.
func New(t *iceberg.Target, transport http.RoundTripper) *Client {
	if transport == nil {
		transport = &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: 30 * time.Second}
	}
	return &Client{Now: time.Now, target: t, login: newLogin(t.Catalog, transport), http: &http.Client{
		Transport: transport, Timeout: requestTimeout,
		// A redirect would take the headers, which may be secrets, to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Loaded is a table with the means to reach its files.
type Loaded struct {
	Metadata *metadata.Table `json:"metadata"`
	// Config has the options of the catalog, and above them those that it has sent for the table.
	Config      map[string]string `json:"config"`
	Credentials []struct {
		Prefix string            `json:"prefix"`
		Config map[string]string `json:"config"`
	} `json:"storage-credentials"`
}

// SettingsFor returns the options for the file at a location, with the vended credentials that have
// the longest matching prefix.
func (l *Loaded) SettingsFor(location string) map[string]string {
	longest, settings := -1, l.Config
	for _, c := range l.Credentials {
		if len(c.Prefix) > longest && strings.HasPrefix(location, c.Prefix) {
			longest, settings = len(c.Prefix), merged(l.Config, c.Config)
		}
	}
	return settings
}

// merged returns the entries of all layers. A later layer wins. The three parts of an S3 login stay
// together, so that no session token is combined with another layer's key. So do the two parts of
// the encryption.
func merged(layers ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, layer := range layers {
		if layer[iceberg.S3KeyID] != "" {
			delete(all, iceberg.S3Session)
		}
		if layer[iceberg.S3SSEType] != "" {
			delete(all, iceberg.S3SSEKey)
		}
		maps.Copy(all, layer)
	}
	return all
}

// Load returns the present state of the table, with fresh vended credentials. Its error is
// ErrNotFound if there is no such table.
func (c *Client) Load(ctx context.Context) (*Loaded, error) {
	if err := c.configure(ctx); err != nil {
		return nil, err
	}
	l, r := &Loaded{}, request{action: "load the table", path: c.tablePath()}
	r.wantsCredentials = c.target.Catalog.Options[iceberg.S3KeyID] == "" && c.Now().Sub(c.refusedVending) >= askAgainAfter
	err := c.call(ctx, r, l)
	// Polaris refuses the whole load if it has no credentials to vend.
	if errors.Is(err, errBadRequest) && r.wantsCredentials {
		// After a passing fault, files would get the job's login and its KMS key, which readers may lack.
		if c.hasVended {
			return nil, fmt.Errorf("%w; if the catalog has stopped vending credentials on purpose, restart the job", err)
		}
		r.wantsCredentials = false
		if err = c.call(ctx, r, l); err == nil {
			c.refusedVending = c.Now()
		}
	}
	if err != nil {
		return nil, err
	}
	if l.Metadata == nil {
		return nil, errors.New("the catalog's response has no metadata; check that uri is that of a REST catalog")
	}
	c.hasVended = c.hasVended || r.wantsCredentials && (len(l.Credentials) > 0 || l.Config[iceberg.S3Session] != "")
	l.Config = merged(c.settings, l.Config)
	return l, l.Metadata.Prepare()
}

// Commit changes the table. After any error, the change may have been applied, or may be applied
// later. It must follow a Load.
func (c *Client) Commit(ctx context.Context, commit metadata.Commit) error {
	return c.call(ctx, request{action: "commit", path: c.tablePath(), body: commit}, nil)
}

// configure asks the catalog for its settings, once.
func (c *Client) configure(ctx context.Context) error {
	if c.settings != nil {
		return nil
	}
	options, path := c.target.Catalog.Options, "/v1/config"
	if warehouse := options[iceberg.Warehouse]; warehouse != "" {
		path += "?warehouse=" + escape(warehouse)
	}
	var config struct{ Defaults, Overrides map[string]string }
	err := c.call(ctx, request{action: "send its configuration", path: path}, &config)
	if errors.Is(err, ErrNotFound) { // callers would take that for a missing table
		return errors.New(err.Error() + "; check the options uri and warehouse")
	}
	if err == nil {
		c.settings = merged(config.Defaults, options, config.Overrides)
	}
	return err
}

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// root returns the start of all paths. A catalog sends its prefix escaped.
func (c *Client) root() string {
	return strings.TrimSuffix("/v1/"+strings.Trim(c.settings[iceberg.Prefix], "/"), "/")
}

func (c *Client) namespacePath() string {
	var levels []string
	for _, level := range c.target.Namespace {
		levels = append(levels, escape(level))
	}
	return c.root() + "/namespaces/" + strings.Join(levels, cmp.Or(c.settings["namespace-separator"], "%1F"))
}

func (c *Client) tablePath() string { return c.namespacePath() + "/tables/" + escape(c.target.Table) }

// request is a GET, or a POST if it has a body.
type request struct {
	// action completes the sentence "the catalog did not".
	action, path string
	body         any
	// wantsCredentials asks the catalog to vend credentials for the table's files.
	wantsCredentials bool
}

// call decodes the response into result, unless that is nil.
func (c *Client) call(ctx context.Context, r request, result any) error {
	err := c.exchange(ctx, r, result)
	if errors.Is(err, errLogin) && c.login.renew() {
		err = c.exchange(ctx, r, result)
	}
	if err != nil {
		return fmt.Errorf("the Iceberg catalog did not %s: %w", r.action, err)
	}
	return nil
}

func (c *Client) exchange(ctx context.Context, r request, result any) error {
	if c.Now().Before(c.pausedUntil) {
		return c.pauseCause
	}
	sent, err := c.newRequest(ctx, r)
	if err != nil {
		return err
	}
	response, err := c.http.Do(sent)
	if err != nil {
		return connectionError(err)
	}
	defer response.Body.Close()

	limited := &io.LimitedReader{R: response.Body, N: maxResponseBytes}
	if response.StatusCode/100 != 2 {
		return c.notePause(response, statusError(response.StatusCode, limited, secretsOf(sent, c.target.Catalog.Options)))
	}
	if result != nil {
		err = json.NewDecoder(limited).Decode(result)
	}
	if err != nil && limited.N == 0 {
		return fmt.Errorf("the response exceeds %d MiB; expire snapshots of the table", maxResponseBytes>>20)
	}
	_, _ = io.Copy(io.Discard, limited) // only keeps the connection usable
	return err
}

// connectionError leaves out the URL.
func connectionError(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return fmt.Errorf("%w; %s", err, oauthtoken.TrustAdvice)
	}
	return err
}

// notePause begins the pause that an overloaded catalog asks for, and returns the failure. The
// client does not wait itself, so that the status shows the cause, and a stop is not delayed.
func (c *Client) notePause(response *http.Response, failure error) error {
	pause := retryafter.Parse(response.Header.Get("Retry-After"), c.Now(), maxPause)
	if pause == 0 || response.StatusCode != http.StatusTooManyRequests && response.StatusCode/100 != 5 {
		return failure
	}
	c.pausedUntil = c.Now().Add(pause)
	c.pauseCause = fmt.Errorf("%w; it has asked with Retry-After to get no request before %s",
		failure, c.pausedUntil.UTC().Format(time.RFC3339))
	return c.pauseCause
}

func (c *Client) newRequest(ctx context.Context, from request) (_ *http.Request, err error) {
	method, body := http.MethodGet, []byte(nil)
	if from.body != nil {
		method = http.MethodPost
		if body, err = json.Marshal(from.body); err != nil {
			return nil, err
		}
	}
	address := strings.TrimSuffix(c.target.Catalog.URI, "/") + from.path
	r, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the options uri and prefix do not form a valid URL")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "weir")
	if from.wantsCredentials {
		r.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	}
	setHeaders(r, c.target.Catalog.Options)
	return r, c.login.authorize(r, body)
}
