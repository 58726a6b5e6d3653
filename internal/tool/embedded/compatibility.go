package embedded

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// maxSchemaRequest is srfake's limit of a request, in bytes.
const maxSchemaRequest = 1 << 20

// compatibility adds checks to srfake, the in-memory schema registry of franz-go. By itself, srfake
// accepts any schema as valid and compatible.
type compatibility struct {
	next http.Handler
	// mu makes a check and the registration after it atomic.
	mu sync.Mutex
}

func checkCompatibility(schemas *srfake.Registry) http.Handler {
	c := &compatibility{next: schemas.Handler()}
	mux := http.NewServeMux()
	mux.Handle("/", c.next)
	mux.HandleFunc("POST /subjects/{subject}/versions", c.register)
	mux.HandleFunc("POST /compatibility/subjects/{subject}/versions", c.check)
	mux.HandleFunc("POST /compatibility/subjects/{subject}/versions/{version}", c.check)
	return mux
}

func (c *compatibility) check(w http.ResponseWriter, req *http.Request) {
	_, reasons, err := c.judge(req)
	if err != nil {
		respondError(w, http.StatusUnprocessableEntity, sr.ErrInvalidSchema.Code, err.Error())
		return
	}
	respond(w, http.StatusOK, sr.CheckCompatibilityResult{Is: len(reasons) == 0, Messages: reasons})
}

// register passes a registration on to srfake, unless the schema is invalid or incompatible. If the
// subject already contains the schema, conflicts are ignored, because no version is added. A POST
// to the subject's own path finds that out.
func (c *compatibility) register(w http.ResponseWriter, req *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	body, reasons, err := c.judge(req)
	switch {
	case err != nil:
		respondError(w, http.StatusUnprocessableEntity, sr.ErrInvalidSchema.Code, err.Error())
	case len(reasons) > 0 && !c.ask(http.MethodPost, subjectPath(req.PathValue("subject")), body, &registry.Entry{}):
		respondError(w, http.StatusConflict, sr.ErrIncompatibleSchema.Code, strings.Join(reasons, "; "))
	default:
		req.Body = io.NopCloser(bytes.NewReader(body))
		c.next.ServeHTTP(w, req)
	}
}

// judge returns the body of req, and the conflicts of the schema in it with the subject.
func (c *compatibility) judge(req *http.Request) (body []byte, reasons []string, err error) {
	if body, err = io.ReadAll(http.MaxBytesReader(nil, req.Body, maxSchemaRequest)); err != nil {
		return nil, nil, err
	}
	var proposed registry.Schema
	if err := json.Unmarshal(body, &proposed); err != nil {
		return nil, nil, err
	}
	next, err := c.parse(proposed)
	if err != nil {
		return nil, nil, err
	}
	subject := req.PathValue("subject")
	var config struct {
		Level string `json:"compatibilityLevel"`
	}
	c.ask(http.MethodGet, "/config/"+url.PathEscape(subject)+"?defaultToGlobal=true", nil, &config)
	for _, version := range c.versionsToCheck(subject, req.PathValue("version"), config.Level) {
		if earlier, err := c.version(subject, version); err == nil {
			reasons = append(reasons, c.conflicts(config.Level, proposed, next, earlier)...)
		}
	}
	return body, reasons, nil
}

// versionsToCheck returns the versions of subject with which a new schema must be compatible,
// newest first. asked is the version that the request names, or "". level is the compatibility
// level of the subject, such as BACKWARD.
func (c *compatibility) versionsToCheck(subject, asked, level string) []string {
	switch {
	case level == "NONE":
		return nil
	case asked != "":
		return []string{asked}
	case !strings.HasSuffix(level, "_TRANSITIVE"):
		return []string{"latest"}
	}
	var numbers []json.Number
	c.ask(http.MethodGet, subjectPath(subject)+"/versions", nil, &numbers)
	var versions []string
	for _, n := range slices.Backward(numbers) {
		versions = append(versions, n.String())
	}
	return versions
}

// conflicts returns the reasons why proposed may not follow the schema earlier at the given level.
// next is the parsed form of proposed. It compares the first message (record type) of earlier with
// the message of that name in next, or else with the first of next.
func (c *compatibility) conflicts(
	level string, proposed registry.Schema, next schema.Schema, earlier registry.Schema,
) []string {
	if proposed.TypeOrAvro() != earlier.TypeOrAvro() {
		return []string{"the subject has schemas of type " + earlier.TypeOrAvro()}
	}
	parsed, err := c.parse(earlier)
	if err != nil {
		return []string{err.Error()}
	}
	old := serde.Counterpart(parsed, "")
	if old == nil {
		return nil
	}
	if m := serde.Counterpart(next, old.Name()); m != nil {
		return serde.Conflicts(level, m, old)
	}
	return []string{"the schema lacks the message " + old.Name()}
}

func (c *compatibility) parse(s registry.Schema) (schema.Schema, error) {
	source, err := registry.Resolve(s, func(r registry.Reference) (registry.Schema, error) {
		return c.version(r.Subject, fmt.Sprint(r.Version))
	})
	if err != nil {
		return nil, err
	}
	return serde.Parse(s, source)
}

func (c *compatibility) version(subject, version string) (registry.Schema, error) {
	var s registry.Schema
	if !c.ask(http.MethodGet, subjectPath(subject)+"/versions/"+url.PathEscape(version), nil, &s) {
		return s, fmt.Errorf("subject %s has no version %s", subject, version)
	}
	return s, nil
}

// ask calls srfake without a connection, and reports whether it succeeded.
func (c *compatibility) ask(method, path string, body []byte, into any) bool {
	response := httptest.NewRecorder()
	c.next.ServeHTTP(response, httptest.NewRequest(method, path, bytes.NewReader(body))) //nolint:noctx // it does no I/O
	return response.Code == http.StatusOK && json.Unmarshal(response.Body.Bytes(), into) == nil
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

func respondError(w http.ResponseWriter, status, code int, message string) {
	respond(w, status, sr.ResponseError{ErrorCode: code, Message: message})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have left
}
