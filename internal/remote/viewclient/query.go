package viewclient

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"time"
)

// Where selects rows. A name is a column, alone or followed by .gt, .gte, .lt, .lte or .prefix.
type Where map[string]any

var hasComparison = regexp.MustCompile(`\.(eq|gte?|lte?|prefix)$`)

// parameters returns the filters as query parameters of the form column.comparison=value. A value
// is written as JSON, but a string has no quotes.
func (w Where) parameters() (url.Values, error) {
	query := url.Values{}
	for name, value := range w {
		encoded, err := json.Marshal(value)
		if err != nil {
			return nil, fmt.Errorf("the filter %s: %w", name, err)
		}
		text := string(encoded)
		if text == "null" || text[0] == '[' || text[0] == '{' {
			return nil, fmt.Errorf("the filter %s needs a single value, and cannot select NULL or a list", name)
		}
		_ = json.Unmarshal(encoded, &text) // unquotes a string, and leaves other values as they are

		if !hasComparison.MatchString(name) {
			// Without a suffix, a column called limit or page would be taken for that parameter.
			name += ".eq"
		}
		query.Add(name, text)
	}
	return query, nil
}

// Query selects a page of rows.
type Query struct {
	Where Where
	// Limit is the most rows of a page: 100 by default, and at most 1,000.
	Limit      int
	Descending bool
	// Page is the Next of the previous page.
	Page string
}

func (q Query) parameters() (url.Values, error) {
	query, err := q.Where.parameters()
	if err != nil {
		return nil, err
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Descending {
		query.Set("order", "desc")
	}
	if q.Page != "" {
		query.Set("page", q.Page)
	}
	return query, nil
}

// Wait is a condition that a read waits for.
type Wait struct {
	// after names an input record as topic:partition:offset. Each Wait sets only one of its fields.
	after      string
	checkpoint uint64
	timeout    time.Duration
}

// AfterOffset waits for the effect of an input record.
func AfterOffset(topic string, partition int32, offset int64) Wait {
	return Wait{after: fmt.Sprintf("%s:%d:%d", topic, partition, offset)}
}

// MinCheckpoint waits for a checkpoint.
func MinCheckpoint(id uint64) Wait { return Wait{checkpoint: id} }

// WaitAtMost sets how long the read waits for its other Wait conditions, in place of the instance's
// default timeout.
func WaitAtMost(d time.Duration) Wait { return Wait{timeout: d} }

// addWaits adds the offsets and the timeout to r, and returns the highest checkpoint.
func (r *request) addWaits(waits []Wait) (checkpoint uint64) {
	for _, w := range waits {
		checkpoint = max(checkpoint, w.checkpoint)
		if w.after != "" {
			r.query.Add("after", w.after)
		}
		if w.timeout != 0 {
			r.wait = w.timeout
			r.query.Set("timeout", w.timeout.String())
		}
	}
	return checkpoint
}
