package serve

import (
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

// request is a read of one view.
type request struct {
	*http.Request
	view *view
	// parameters has the query parameters that are not yet taken, which means parsed and removed.
	// Those that remain in the end are the filters.
	parameters url.Values
	// The reply must be from a checkpoint that is at least as new as every entry of floors. It must
	// also have the effect of each input record in offsets; see offsets.go.
	floors  []floor
	offsets []inputOffset
	// timeout is how long the request may wait for such a checkpoint.
	timeout time.Duration
	// bytes estimates the memory of the parameters and the keys.
	bytes int
}

// floor is the least checkpoint that a client accepts. It applies only in its epoch, because the
// numbers of another one are unrelated. An empty epoch matches every epoch.
type floor struct {
	Epoch      string              `json:"e"`
	Checkpoint record.CheckpointID `json:"c"`
}

// parseRequest takes the parameters that all reads have.
func parseRequest(r *http.Request, v *view) (*request, error) {
	parameters, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, refuse(badRequest, "the query is malformed: %v", err)
	}
	q := &request{Request: r, view: v, parameters: parameters, timeout: defaultTimeout}
	if err := q.takeOffsets(); err != nil {
		return nil, err
	}
	q.bytes = len(r.RequestURI) + len(q.offsets)*keyOverhead
	for name, values := range parameters {
		if len(values) > 1 {
			return nil, refuse(badRequest, "the parameter %.80q is repeated; only after may be", name)
		}
	}

	least, err := q.takeNumber("min_checkpoint", 0, 0, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	q.floors = []floor{{q.take("epoch"), record.CheckpointID(least)}}
	if text := q.take("timeout"); text != "" {
		q.timeout, err = time.ParseDuration(text)
		if err != nil || q.timeout < 0 || q.timeout > maxTimeout {
			return nil, refuse(badRequest, "timeout: expected a duration such as 500ms, up to %v, got %.80q", maxTimeout, text)
		}
	}
	return q, nil
}

func (q *request) take(name string) string {
	value := q.parameters.Get(name)
	q.parameters.Del(name)
	return value
}

// takeNumber takes an integer parameter, which must be in the range [least, most]. If the query
// lacks the parameter, the result is the argument absent.
func (q *request) takeNumber(name string, absent, least, most int64) (int64, error) {
	if !q.parameters.Has(name) {
		return absent, nil
	}
	text := q.take(name)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < least || n > most {
		return 0, refuse(badRequest, "%s: expected an integer from %d to %d, got %.80q", name, least, most, text)
	}
	return n, nil
}

// plan takes the parameter "order", and reads all remaining parameters as filters.
func (q *request) plan() (*query.Plan, error) {
	order := q.take("order")
	if order != "" && order != "asc" && order != "desc" {
		return nil, refuse(badRequest, "order: expected asc or desc, got %.80q; the filters select the index, "+
			"and order.eq filters a column called order", order)
	}
	// The caller has taken those of these parameters that fit its kind of request.
	for _, name := range []string{"limit", "page", "resume"} {
		if q.parameters.Has(name) {
			return nil, refuse(badRequest, "%s does not apply: a list takes limit and page, and a stream takes resume", name)
		}
	}
	filter, err := q.view.Schema.ParseFilter(q.parameters)
	if err != nil {
		return nil, refuse(badRequest, "%v", err)
	}
	return filter.Plan(order == "desc"), nil
}

func (q *request) checkNoFilter() error {
	if len(q.parameters) == 0 {
		return nil
	}
	return refuse(badRequest, "a read by key has no parameter %.80q; it takes after, min_checkpoint, epoch and timeout",
		slices.Sorted(maps.Keys(q.parameters))[0])
}
