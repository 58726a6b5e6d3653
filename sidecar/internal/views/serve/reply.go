package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// This file writes the responses that are not streams, and the members that all replies share.

// reason classifies a refusal for programs.
type reason string

const (
	unknownView reason = "unknown_view"
	badRequest  reason = "bad_request"
	tooLarge    reason = "too_large"
	unsupported reason = "unsupported"
	loading     reason = "loading"
	timedOut    reason = "timeout"
	unavailable reason = "unavailable"
	busy        reason = "busy"
)

const needsExactlyOnce = "views need checkpoint.guarantee exactly_once, and this job has at_least_once"

func (r reason) status() int {
	switch r {
	case unknownView:
		return http.StatusNotFound
	case badRequest:
		return http.StatusBadRequest
	case tooLarge:
		return http.StatusRequestEntityTooLarge
	case unsupported:
		return http.StatusNotImplemented
	default:
		return http.StatusServiceUnavailable
	}
}

// refusalError is the body of a failed request.
type refusalError struct {
	Reason reason `json:"reason"`
	Text   string `json:"error"`
}

// Error returns Text.
func (e *refusalError) Error() string { return e.Text }

func refuse(why reason, format string, args ...any) error {
	return &refusalError{why, fmt.Sprintf(format, args...)}
}

// sendError sends a refusal. Any other error counts as unavailable, which tells the client to
// retry.
func sendError(w http.ResponseWriter, r *http.Request, err error) {
	refusal, ok := errors.AsType[*refusalError](err)
	if !ok {
		refusal = &refusalError{unavailable, err.Error()}
	}
	if refusal.Reason.status() == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	if viewhttp.FailsOver(r) {
		w.Header().Set("Connection", "close") // a new connection can lead to another instance
	}
	text, _ := json.Marshal(refusal) // two strings always marshal
	status, kind, body := viewhttp.Refusal(r, refusal.Reason.status(), text)
	respond(w, status, kind, body)
}

func sendJSON(w http.ResponseWriter, body any) {
	text, _ := json.Marshal(body) // it has only strings and finite numbers, which always marshal
	send(w, text)
}

func send(w http.ResponseWriter, body []byte) {
	respond(w, http.StatusOK, "application/json", append(body, '\n'))
}

func respond(w http.ResponseWriter, status int, kind string, body []byte) {
	setContentType(w, kind)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	setDeadline(w, writeTimeout) // a wait may have used up the server's deadline
	w.WriteHeader(status)
	_, _ = w.Write(body) // an error means that the client has left
}

func setContentType(w http.ResponseWriter, kind string) {
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
}

func setDeadline(w http.ResponseWriter, in time.Duration) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(in)) // if this fails, so does the next write
}

// answer is the version that a request reads.
type answer struct {
	*follow.Version
	// incomplete tells why the rows may not be final, or is empty. It includes Version.Incomplete.
	// If the request has waited for certain input records (offsets.go), it also tells why the rows
	// may not reflect those records yet.
	incomplete string
	// behind asks the client to go on with another instance.
	behind bool
}

// age returns how far the rows of a version may be behind. The job goes on committing checkpoints
// while one of its inputs makes no progress, so the age of the checkpoint alone would make stale
// rows look fresh.
func (s *Server) age(v *view, version *follow.Version) time.Duration {
	age := version.Age()
	if s.opts.InputWait != nil {
		for _, input := range v.Schema.View.Inputs {
			age = max(age, s.opts.InputWait(input.Source))
		}
	}
	return age
}

// head returns a JSON object without its closing brace, with the members that all replies have.
func (s *Server) head(v *view, a answer) []byte {
	b := append(make([]byte, 0, 512), `{"checkpoint":`...)
	b = strconv.AppendInt(b, int64(a.Checkpoint), 10)
	b = appendString(b, "epoch", a.Epoch)
	b = strconv.AppendInt(append(b, `,"age_ms":`...), s.age(v, a.Version).Milliseconds(), 10)
	if a.behind {
		b = append(b, `,"behind":true`...)
	}
	return appendString(b, "incomplete", a.incomplete)
}

// appendString appends a further member, unless its value is empty.
func appendString(b []byte, name, value string) []byte {
	if value == "" {
		return b
	}
	return lazyjson.AppendQuoted(append(b, `,"`+name+`":`...), []byte(value))
}

func appendValue(b, value []byte) []byte {
	if value == nil {
		return append(b, "null"...)
	}
	return append(b, value...)
}

func appendArray(b []byte, values [][]byte) []byte {
	b = append(b, '[')
	for i, value := range values {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendValue(b, value)
	}
	return append(b, ']')
}
