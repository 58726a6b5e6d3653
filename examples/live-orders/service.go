package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir"
)

// shop has no database and no consumer. It writes orders to Kafka, and reads their totals from Weir.
type shop struct {
	kafka  *kgo.Client
	totals *weir.View[json.RawMessage]
}

// order takes an order, and replies with a total that includes it.
func (s shop) order(w http.ResponseWriter, r *http.Request) {
	customer := r.FormValue("customer")
	cents, err := strconv.ParseInt(r.FormValue("cents"), 10, 32)
	if err != nil || customer == "" {
		http.Error(w, "an order needs a customer and a whole number of cents", http.StatusBadRequest)
		return
	}

	value, _ := json.Marshal(map[string]any{"customer": customer, "cents": cents})
	written, err := s.kafka.ProduceSync(r.Context(), &kgo.Record{Topic: "orders", Value: value}).First()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}

	total, err := s.totals.Get(r.Context(), customer, weir.AfterOffset("orders", written.Partition, written.Offset))
	if err != nil {
		http.Error(w, "the order is taken, but the total is not known yet: "+err.Error(), http.StatusAccepted)
		return
	}
	_ = json.NewEncoder(w).Encode(total.Row)
}

// list sends all totals to a browser, and then their changes.
func (s shop) list(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	for update, err := range s.totals.Follow(r.Context(), nil, r.Header.Get("Last-Event-ID")) {
		if err != nil {
			return // the browser has left, or connects again
		}
		data, _ := json.Marshal(update)
		fmt.Fprintf(w, "id: %s\ndata: %s\n\n", update.Resume, data)
		_ = http.NewResponseController(w).Flush()
	}
}
