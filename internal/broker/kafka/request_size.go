package kafka

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// DefaultMaxRequestBytes is below the 1,046,528 bytes at which Azure Event Hubs closes a connection.
const DefaultMaxRequestBytes = 1_000_000

// leastRequestBytes leaves room for some records beside requestFields.
const leastRequestBytes = 4 << 10

// requestFields covers the fields of a produce request with one record batch, except for the client
// ID. Most of it is for the transactional ID and the name of the topic.
const requestFields = 1024

// RequestRoom returns how many bytes of record batches one produce request may have. Unless
// isStrict is true, a single record that exceeds the room is still sent, in a request of its own.
// isStrict is true if the user has set the limit.
func (o Options) RequestRoom() (bytes int, isStrict bool) {
	limit := max(cmp.Or(o.MaxRequestBytes, DefaultMaxRequestBytes), leastRequestBytes)
	return max(limit-requestFields-len(o.ClientID), 1), o.MaxRequestBytes > 0
}

// RequestRoom returns Options.RequestRoom for the cluster's options. A nil cluster has the default.
func (c *Cluster) RequestRoom() (bytes int, isStrict bool) {
	if c == nil {
		return Options{}.RequestRoom()
	}
	return c.opts.RequestRoom()
}

// largeRequest is the size from which a broker's limit is a likely cause of a closed connection.
const largeRequest = 16 << 10

// ExplainProduce takes the error of a produce request that got no response. It adds the remedy if the
// size of the request is a likely cause.
func ExplainProduce(err error, requestBytes int) error {
	if requestBytes <= largeRequest || !IsClosed(err) {
		return err
	}
	return fmt.Errorf("%w; the broker has closed the connection at a request of %d bytes, so if it limits that size, "+
		"set kafka.max_request_bytes (max.request.size) to its limit", err, requestBytes)
}

// The most bytes that a record needs in a request, besides its content, if it begins a batch.
const (
	recordFields = 128
	headerFields = 10
)

// FirstRequest returns the leading records that fit into one produce request, and at least one.
// Code that writes with franz-go uses it to pass one request's worth of records at a time.
// franz-go's own size limit would not do: it rejects a record that exceeds it, whereas Weir sends
// such a record in a request of its own.
func (o Options) FirstRequest(records []*kgo.Record) []*kgo.Record {
	room, _ := o.RequestRoom()
	for i, r := range records {
		room -= recordFields + len(r.Topic) + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			room -= headerFields + len(h.Key) + len(h.Value)
		}
		if room < 0 && i > 0 {
			return records[:i]
		}
	}
	return records
}
