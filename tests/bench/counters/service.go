package main

import (
	"bytes"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// serve runs the count as an HTTP service for the verb call. It avoids allocations, so that it is
// about as fast as Weir.
func serve(address string) error {
	buffers := sync.Pool{New: func() any { return new(bytes.Buffer) }}
	server := http.Server{Addr: address, ReadHeaderTimeout: time.Minute,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := buffers.Get().(*bytes.Buffer)
			defer buffers.Put(body)
			body.Reset()
			_, err := body.ReadFrom(r.Body)
			var reply []byte
			if err == nil {
				// The reply is built in the spare capacity of the same buffer, behind the request.
				body.Grow(body.Len())
				reply, err = appendReply(body.AvailableBuffer(), body.Bytes())
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			w.Header().Set("Content-Length", strconv.Itoa(len(reply)))
			_, _ = w.Write(reply)
		})}
	return server.ListenAndServe()
}

// appendReply appends the reply to a call. The call has the state and the events of some keys, as
// in {"keys":[{"state":4,"events":[{},{}]}]}. The reply has a count for each event and the new
// state: {"keys":[{"emit":[{"value":{"count":5}},{"value":{"count":6}}],"state":6}]}.
func appendReply(dst, call []byte) ([]byte, error) {
	// lazyjson.Fields puts the value of each requested name at the same index of members.
	var members [2][]byte
	if err := lazyjson.Fields(call, []string{"keys"}, members[:1]); err != nil {
		return nil, err
	}
	dst = append(dst, `{"keys":[`...)
	err := lazyjson.Elements(members[0], func(entry []byte) error {
		if err := lazyjson.Fields(entry, []string{"state", "events"}, members[:]); err != nil {
			return err
		}
		n, _ := strconv.ParseInt(string(members[0]), 10, 64) // null is 0
		dst = append(dst, `{"emit":[`...)
		err := lazyjson.Elements(members[1], func([]byte) error {
			n++
			dst = append(strconv.AppendInt(append(dst, `{"value":{"count":`...), n, 10), "}},"...)
			return nil
		})
		// The slice drops the comma after the last result. Each key must have an event.
		dst = append(strconv.AppendInt(append(dst[:len(dst)-1], `],"state":`...), n, 10), "},"...)
		return err
	})
	return append(bytes.TrimSuffix(dst, []byte(",")), "]}"...), err
}
