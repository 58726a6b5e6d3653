// Package icebergtest has a REST catalog for tests, and a reader of its table. Neither shares code
// with the sink, apart from the libraries for manifests and Parquet.
package icebergtest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
)

// Object is a JSON object.
type Object = map[string]any

// Catalog has at most one table, whatever name a request gives. It checks commits as Apache's
// catalog does. Its methods may be called from any goroutine, and its fields between two requests.
type Catalog struct {
	// Location is that of a new table.
	Location string
	// Table is nil until it is created.
	Table *Table
	// Config is sent with each load, and Credentials as its storage-credentials.
	Config      map[string]string
	Credentials []Object

	mu           sync.Mutex
	hasNamespace bool
	tables       int
}

// Table is the metadata of a table.
type Table struct {
	Version       int               `json:"format-version"`
	UUID          string            `json:"table-uuid"`
	Location      string            `json:"location"`
	LastSequence  int64             `json:"last-sequence-number"`
	LastUpdated   int64             `json:"last-updated-ms"`
	LastColumn    int               `json:"last-column-id"`
	LastPartition int               `json:"last-partition-id"`
	NextRowID     int64             `json:"next-row-id"`
	SchemaID      int               `json:"current-schema-id"`
	Schemas       []Object          `json:"schemas"`
	SpecID        int               `json:"default-spec-id"`
	Specs         []Object          `json:"partition-specs"`
	Properties    map[string]string `json:"properties"`
	Head          int64             `json:"current-snapshot-id"`
	Snapshots     []*Snapshot       `json:"snapshots"`
	Refs          map[string]Ref    `json:"refs"`
	SortOrderID   int               `json:"default-sort-order-id"`
	SortOrders    []Object          `json:"sort-orders"`
}

// Snapshot is a snapshot of a Table.
type Snapshot struct {
	ID         int64             `json:"snapshot-id"`
	Parent     int64             `json:"parent-snapshot-id,omitempty"`
	Sequence   int64             `json:"sequence-number"`
	Millis     int64             `json:"timestamp-ms"`
	List       string            `json:"manifest-list"`
	Summary    map[string]string `json:"summary"`
	SchemaID   int               `json:"schema-id"`
	FirstRowID *int64            `json:"first-row-id,omitempty"`
	AddedRows  *int64            `json:"added-rows,omitempty"`
}

// Ref is a branch or a tag.
type Ref struct {
	ID   int64  `json:"snapshot-id"`
	Type string `json:"type"`
}

// Clone returns a copy that later commits do not change.
func (t *Table) Clone() *Table {
	c := *t
	c.Schemas, c.Snapshots = slices.Clone(t.Schemas), slices.Clone(t.Snapshots)
	c.Properties, c.Refs = maps.Clone(t.Properties), maps.Clone(t.Refs)
	return &c
}

// Snapshot returns the snapshot with an ID, or nil.
func (t *Table) Snapshot(id int64) *Snapshot {
	if i := slices.IndexFunc(t.Snapshots, func(s *Snapshot) bool { return s.ID == id }); i >= 0 {
		return t.Snapshots[i]
	}
	return nil
}

// Ancestors returns the head and its ancestors that have not expired.
func (t *Table) Ancestors() (chain []*Snapshot) {
	for s := t.Snapshot(t.Head); s != nil; s = t.Snapshot(s.Parent) {
		chain = append(chain, s)
	}
	return chain
}

// SetHead moves the branch main, as a rollback does.
func (t *Table) SetHead(id int64) { t.Head, t.Refs["main"] = id, Ref{id, "branch"} }

// RoundTrip serves a request without a network.
func (c *Catalog) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w.Result(), nil
}

// ServeHTTP implements http.Handler.
func (c *Catalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // a cut body is invalid JSON
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	status, reply := c.serve(r.Method, r.URL.Path, body)
	respond(w, status, reply)
}

// respond sends reply, which may be an error, as JSON.
func respond(w http.ResponseWriter, status int, reply any) {
	if err, failed := reply.(error); failed {
		reply = Object{"error": Object{"message": err.Error(), "type": "Exception", "code": status}}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(reply) // the client may be gone
}

func (c *Catalog) serve(method, path string, body []byte) (status int, reply any) {
	switch {
	case path == "/v1/config":
		return http.StatusOK, Object{"defaults": Object{}, "overrides": Object{"prefix": "lake"}}
	case path == "/v1/lake/namespaces":
		c.hasNamespace = true
		return http.StatusOK, Object{}
	case !strings.HasPrefix(path, "/v1/lake/namespaces/") || !c.hasNamespace:
		return http.StatusNotFound, fmt.Errorf("no namespace at %s", path)
	case strings.HasSuffix(path, "/tables") && c.Table != nil:
		return http.StatusConflict, fmt.Errorf("the table exists at %s", path)
	case strings.HasSuffix(path, "/tables"):
		if err := c.create(body); err != nil {
			return http.StatusBadRequest, err
		}
	case c.Table == nil:
		return http.StatusNotFound, fmt.Errorf("no table at %s", path)
	case method == http.MethodPost:
		if status, err := c.commit(body); err != nil {
			return status, err
		}
	}
	loaded := Object{"metadata": c.Table, "metadata-location": c.Location + "/metadata/0.metadata.json"}
	if c.Config != nil || c.Credentials != nil {
		loaded["config"], loaded["storage-credentials"] = c.Config, c.Credentials
	}
	return http.StatusOK, loaded
}

// Create makes the table as another program would, from a request in JSON.
func (c *Catalog) Create(request string) error {
	c.hasNamespace = true
	return c.create([]byte(request))
}

func (c *Catalog) create(body []byte) error {
	request := struct {
		Location   string
		Schema     Object
		Spec       Object `json:"partition-spec"`
		Properties map[string]string
	}{Spec: Object{"spec-id": 0, "fields": []any{}}, Properties: map[string]string{}}
	if err := json.Unmarshal(body, &request); err != nil {
		return err
	}
	c.tables++
	c.Table = &Table{
		Version:  int(cmp.Or(request.Properties["format-version"], "2")[0] - '0'),
		Location: cmp.Or(request.Location, c.Location), SortOrders: []Object{{"order-id": 0, "fields": []any{}}},
		UUID: fmt.Sprintf("00000000-0000-4000-8000-%012d", c.tables), LastUpdated: 1, Head: -1,
		LastColumn: highestID(request.Schema), LastPartition: 999 + len(request.Spec["fields"].([]any)),
		Schemas: []Object{request.Schema}, Specs: []Object{request.Spec}, Properties: request.Properties,
		Snapshots: []*Snapshot{}, Refs: map[string]Ref{},
	}
	delete(request.Properties, "format-version")
	return nil
}

func highestID(schema any) (highest int) {
	switch schema := schema.(type) {
	case []any:
		for _, element := range schema {
			highest = max(highest, highestID(element))
		}
	case Object:
		for name, member := range schema {
			if id, ok := member.(float64); ok && strings.HasSuffix(name, "id") && name != "schema-id" {
				highest = max(highest, int(id))
			}
			highest = max(highest, highestID(member))
		}
	}
	return highest
}

// clause is a requirement or an update.
type clause struct {
	Type, Action, UUID, Ref string
	RefName                 string  `json:"ref-name"`
	SnapshotID              int64   `json:"snapshot-id"`
	SnapshotIDs             []int64 `json:"snapshot-ids"`
	SchemaID                int     `json:"current-schema-id"`
	LastColumn              int     `json:"last-assigned-field-id"`
	Snapshot                *Snapshot
	Schema                  Object
	Updates                 map[string]string
}

func (c *Catalog) commit(body []byte) (status int, _ error) {
	var request struct{ Requirements, Updates []clause }
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&request); err != nil {
		return http.StatusBadRequest, err
	}
	t := c.Table.Clone()
	for _, r := range request.Requirements {
		if !map[string]bool{
			"assert-table-uuid": r.UUID == t.UUID, "assert-ref-snapshot-id": r.SnapshotID == t.Refs[r.Ref].ID,
			"assert-current-schema-id": r.SchemaID == t.SchemaID, "assert-last-assigned-field-id": r.LastColumn == t.LastColumn,
		}[r.Type] {
			return http.StatusConflict, fmt.Errorf("the requirement %s has failed", r.Type)
		}
	}
	for _, u := range request.Updates {
		if err := t.update(u); err != nil {
			return http.StatusBadRequest, err
		}
	}
	c.Table = t
	return http.StatusOK, nil
}

func (t *Table) update(u clause) error {
	switch s := u.Snapshot; u.Action {
	case "add-snapshot":
		if s.Sequence <= t.LastSequence || t.Version >= 3 && *s.FirstRowID < t.NextRowID {
			return fmt.Errorf("the sequence number %d or the first row ID is in use", s.Sequence)
		}
		t.Snapshots, t.LastSequence = append(t.Snapshots, s), s.Sequence
		if t.Version >= 3 {
			t.NextRowID = *s.FirstRowID + *s.AddedRows
		}
	case "set-snapshot-ref":
		t.SetHead(u.SnapshotID)
	case "set-properties":
		maps.Copy(t.Properties, u.Updates)
	case "remove-snapshots":
		t.Snapshots = slices.DeleteFunc(t.Snapshots, func(s *Snapshot) bool { return slices.Contains(u.SnapshotIDs, s.ID) })
	case "add-schema":
		t.Schemas, t.LastColumn = append(t.Schemas, u.Schema), max(t.LastColumn, highestID(u.Schema))
	case "set-current-schema":
		t.SchemaID = int(t.Schemas[len(t.Schemas)-1]["schema-id"].(float64))
	default:
		return fmt.Errorf("the action %s is unknown", u.Action)
	}
	return nil
}
