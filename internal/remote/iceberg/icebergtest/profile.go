package icebergtest

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
)

// token is the access token of each Profile that needs one.
const token = "issued-token"

// Profile gives a Catalog the habits of another maker's. Its namespace is shop, and its table is
// orders.
type Profile struct {
	Name string
	// Options are those that the maker tells a client to set.
	Options map[string]string
	// Prefix begins each path, and is escaped.
	Prefix string
	// Location is that of a new table, in Bucket. NamespaceLocation may be empty.
	Bucket, Location, NamespaceLocation string
	// Config is sent with each load, and Key is the only access key that the bucket takes.
	Config map[string]string
	Key    string
	// KeepsFiles is true if the catalog needs files that no snapshot shows.
	KeepsFiles bool
	// RefusesAtBucket may be nil. It gets each request to the bucket.
	RefusesAtBucket func(*http.Request) bool

	prefixIsDefault bool
	// refuse returns the status 0 for a request that it lets pass.
	refuse func(*Request) (status int, message string)
	// show may be nil. It changes a copy of the table into what a client gets.
	show func(*Table)
}

// Request is what a Profile knows of a request.
type Request struct {
	Header http.Header
	// HasTable is true if the response would have a table.
	CreatesTable, HasTable, WantsCredentials bool
	Body                                     struct {
		Location   string
		Staged     *bool `json:"stage-create"`
		Properties map[string]string
		Updates    []Update
	}
}

// Update is a part of a commit.
type Update struct {
	Action  string
	Updates map[string]string
}

// Imitation is a Catalog with a Profile.
type Imitation struct {
	*Catalog
	Profile Profile
}

// Imitate gives c the profile. Its namespace exists already if an administrator must give that a
// location.
func (p Profile) Imitate(c *Catalog) Imitation {
	c.Location, c.hasNamespace = p.Location, p.NamespaceLocation != ""
	return Imitation{c, p}
}

// RoundTrip serves a request without a network.
func (m Imitation) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // it is in memory
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	w := httptest.NewRecorder()
	status, reply := m.imitate(r, body)
	respond(w, status, reply)
	return w.Result(), nil
}

func (m Imitation) imitate(r *http.Request, body []byte) (status int, reply any) {
	p := &m.Profile
	if r.URL.Path == "/v1/oauth/tokens" {
		return http.StatusOK, Object{"access_token": token, "token_type": "bearer", "expires_in": 3600}
	}
	path, hasPrefix := strings.CutPrefix(r.URL.EscapedPath(), "/v1/"+p.Prefix+"/")
	seen := &Request{Header: r.Header, CreatesTable: path == "namespaces/shop/tables"}
	seen.HasTable = seen.CreatesTable || path == "namespaces/shop/tables/orders" && m.Table != nil
	seen.WantsCredentials = r.Header.Get("X-Iceberg-Access-Delegation") == "vended-credentials"
	_ = json.Unmarshal(body, &seen.Body) // a GET has none
	if status, message := p.refuse(seen); status != 0 {
		return status, errors.New(message)
	}

	switch {
	case r.URL.Path == "/v1/config" && r.URL.Query().Get("warehouse") == p.Options["warehouse"]:
		config := Object{"defaults": Object{}, "overrides": Object{"prefix": p.Prefix}}
		if p.prefixIsDefault {
			config["defaults"], config["overrides"] = config["overrides"], config["defaults"]
		}
		return http.StatusOK, config
	case !hasPrefix:
		return http.StatusBadRequest, errors.New("no such warehouse")
	case path == "namespaces/shop" && m.hasNamespace:
		return http.StatusOK, Object{"namespace": []string{"shop"}, "properties": Object{"location": p.NamespaceLocation}}
	}
	status, reply = m.serve(r.Method, "/v1/lake/"+path, body)
	if loaded, ok := reply.(Object); ok && loaded["metadata"] != nil {
		m.amend(loaded, seen)
	}
	return status, reply
}

func (m Imitation) amend(loaded Object, r *Request) {
	if m.Profile.show != nil {
		shown := m.Table.Clone()
		m.Profile.show(shown)
		loaded["metadata"] = shown
	}
	loaded["config"] = m.Profile.Config
	if r.WantsCredentials && m.Profile.Key == VendedKey {
		loaded["storage-credentials"] = []Object{{"prefix": m.Table.Location, "config": Object{
			"s3.access-key-id": VendedKey, "s3.secret-access-key": "secret", "s3.session-token": "session",
		}}}
	}
}
