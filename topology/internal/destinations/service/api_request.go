package service

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
)

// An API recognizes a repeated request by its idempotency key, so a batch must have the same records
// after a crash. The cursor always stands between two requests. From there, the end of the next request
// depends only on the content of the topic, and never on what has been fetched so far: it ends with
// its Kafka transaction, at a limit, or before a record with another target. For the same reason, a
// failure never makes a request smaller.
//
// A request also ends at a gap in the offsets. The open transaction of another instance hides the rest
// of a committed one, whose first part is then sent. If a crash aborts the open transaction, only its
// gap is left to divide the two parts.

// maxRequestBytes limits the body of a request with several records.
const maxRequestBytes = 4 << 20

// keySpace is the namespace of the idempotency keys. It must not change.
var keySpace = uuid.MustParse("3f6b1c1e-8a57-4d0b-9c42-5b7e0d9a61f3")

// apiRequest has consecutive records of a partition.
type apiRequest struct {
	target
	// bodies has those of the records, separated by commas.
	bodies []byte
	count  int
	// first and last are offsets, and timestamp is that of the first record.
	first, last, timestamp int64
}

// nextRequest returns held, extended by the first taken records of b. It does not change held, which
// has no records at the start of a request. isComplete is false if the next batch may have further
// records for it. An error is that of the first record.
func (d *apiDestination) nextRequest(
	rows *rowReader, held apiRequest, b destination.Batch,
) (_ apiRequest, taken int, isComplete bool, _ error) {
	q := held
	for i := range b.Records {
		r := &b.Records[i]
		next, err := rows.read(r.Value)
		if q.count > 0 && (next == nil || !q.takes(next) || !q.continuesAt(r.Offset, b.Starts)) {
			return q, i, true, nil
		}
		if err != nil {
			return q, 0, false, err
		}

		q.add(r, next)
		// The key of one record must not stand for others, which a later request may have too.
		if q.count == d.Batch || q.header[endpoint.IdempotencyHeader] != nil {
			return q, i + 1, true, nil
		}
	}

	if len(b.Records) == 0 { // the position has passed a gap, if it has moved
		return q, 0, b.Next.Offset > q.last+1, nil
	}
	return q, len(b.Records), !b.Unfinished, nil
}

// continuesAt reports whether the record at an offset directly follows q in the same transaction.
func (q *apiRequest) continuesAt(offset int64, starts []int64) bool {
	_, isStart := slices.BinarySearch(starts, offset)
	return offset == q.last+1 && !isStart
}

func (q *apiRequest) takes(next *row) bool {
	return q.equals(&next.target) && len(q.bodies)+len(next.body) <= maxRequestBytes
}

func (q *apiRequest) add(r *record.Record, next *row) {
	// Doubling copies a large request less often than append would.
	if size := len(",") + len(next.body); size > cap(q.bodies)-len(q.bodies) {
		q.bodies = slices.Grow(q.bodies, len(q.bodies)+size)
	}

	if q.count == 0 {
		q.target, q.first, q.timestamp = next.target, r.Offset, r.Timestamp
	} else {
		q.bodies = append(q.bodies, ',')
	}
	q.bodies, q.last, q.count = append(q.bodies, next.body...), r.Offset, q.count+1
}

// encode returns the request with its idempotency key. That key covers the time and the content too,
// because a recreated topic uses its offsets again.
func (d *apiDestination) encode(q *apiRequest, partition int32) (_ *httpapi.Request, err error) {
	position := fmt.Appendf(nil, "%s/%d/%d-%d/%d/", d.topic, partition, q.first, q.last, q.timestamp)
	key := uuid.NewSHA1(keySpace, append(position, q.bodies...)).String()

	r := &httpapi.Request{Method: q.method, Header: http.Header{endpoint.IdempotencyHeader: {key}}}
	if d.API.isSingle {
		r.Body = q.bodies
	} else {
		r.Body = slices.Concat([]byte("["), q.bodies, []byte("]"))
	}
	for name, values := range q.header {
		r.Header[name], r.Secrets = values, append(r.Secrets, values...)
	}

	r.URL, err = d.API.urlOf(&q.target, key)
	if q.url != "" {
		r.Secrets = append(r.Secrets, httpapi.SecretsOfURL(r.URL)...)
	}
	return r, err
}
