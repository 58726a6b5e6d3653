package service

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
)

// deliveryTo starts an API, and returns a sink for it that sends arrays.
func deliveryTo(t *testing.T, path string, answer http.HandlerFunc) *Delivery {
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	address, err := httpapi.ParseURL(server.URL + path)
	if err != nil {
		t.Fatal(err)
	}
	return &Delivery{Batch: defaultBatch, API: &API{requests: 8, API: &httpapi.API{
		URL: address, Endpoint: service.Endpoint{URL: server.URL, Timeout: time.Minute}, Method: http.MethodPost,
		ContentType: "application/json", Success: httpapi.Codes{http.StatusOK: true},
	}}}
}

func openAPI(t *testing.T, to *Delivery) *apiDestination {
	d := newAPIDestination(to, destination.Env{Topic: "out"})
	t.Cleanup(d.Close)
	return d
}

// batchAt returns records with one value.
func batchAt(value string, offsets ...int64) (b destination.Batch) {
	for _, offset := range offsets {
		b.Records, b.Next.Offset = append(b.Records, record.Record{Offset: offset, Value: []byte(value)}), offset+1
	}
	return b
}

func TestAnAbortedTransactionStillDividesBatches(t *testing.T) {
	keys := make(chan string, 2)
	d := openAPI(t, deliveryTo(t, "/", func(_ http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
	}))

	// Offset 2 is in the transaction of another instance, which is open at first, and then aborted.
	for _, b := range []destination.Batch{batchAt("{}", 0, 1), batchAt("{}", 0, 1, 3)} {
		b.Starts = []int64{0}
		if _, err := d.Writer(0).Write(t.Context(), t.Context(), b); err != nil {
			t.Fatal(err)
		}
	}
	first, repeated := <-keys, <-keys
	if first != repeated {
		t.Errorf("the first rows came with the keys %s and %s", first, repeated)
	}
}

// keyedAPI checks the order of each key. It fails some requests, and each for the row stuck.
type keyedAPI struct {
	sync.Mutex
	random          *rand.Rand
	applied         map[int][]int
	busy            map[int]bool
	overlaps, stuck int
	faults          []string
}

func (a *keyedAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var row struct{ Key, N int }
	_ = json.NewDecoder(r.Body).Decode(&row) // the test notices missing rows
	a.Lock()
	if a.busy[row.Key] {
		a.faults = append(a.faults, fmt.Sprint("row ", row.N, " overlaps another of its key"))
	}
	a.busy[row.Key] = true
	a.overlaps += len(a.busy) - 1
	latency, fails := time.Duration(a.random.IntN(3000))*time.Microsecond, a.random.IntN(15) == 0
	a.Unlock()

	time.Sleep(latency)
	a.Lock()
	defer a.Unlock()
	delete(a.busy, row.Key)
	if fails || row.N == a.stuck {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else {
		a.applied[row.Key] = append(a.applied[row.Key], row.N)
	}
}

func TestSingleRequestsOverlapAndKeepTheOrderOfAKey(t *testing.T) {
	const rows, keys, stuck = 300, 12, 200
	random := rand.New(rand.NewPCG(1, 0))
	api := &keyedAPI{random: rand.New(rand.NewPCG(2, 0)), applied: map[int][]int{}, busy: map[int]bool{}, stuck: stuck}
	to := deliveryTo(t, "/", api.ServeHTTP)
	to.API.isSingle = true
	w := openAPI(t, to).Writer(0)

	b, want := destination.Batch{Next: record.Position{Offset: rows}}, map[int][]int{}
	for n := range rows {
		key := random.IntN(keys) // 0 stands for no key
		r := record.Record{Offset: int64(n), Value: fmt.Appendf(nil, `{"key":%d,"n":%d}`, key, n)}
		if key > 0 {
			r.Key = []byte{byte(key)}
		}
		b.Records, want[key] = append(b.Records, r), append(want[key], n)
	}

	for refusals := 0; len(b.Records) > 0; {
		done, err := w.Write(t.Context(), t.Context(), b)
		if err == nil && done.Cursor != b.After(done.Taken) {
			t.Fatalf("the cursor is %v after %d records from %d", done.Cursor, done.Taken, b.Records[0].Offset)
		}
		b.Records = b.Records[done.Taken:]
		if err != nil && b.Records[0].Offset == stuck {
			refusals++
		}
		if refusals == 5 {
			api.Lock()
			api.stuck = -1
			api.Unlock()
		}
	}

	api.Lock()
	defer api.Unlock()
	for key := range keys {
		if !slices.Equal(api.applied[key], want[key]) {
			t.Errorf("key %d has the rows %v, want %v", key, api.applied[key], want[key])
		}
	}
	if api.faults != nil || api.overlaps == 0 {
		t.Errorf("%d requests have overlapped, with the faults %q", api.overlaps, api.faults)
	}
}

func TestASilentServerHoldsBackNoOtherPartition(t *testing.T) {
	asked, released := make(chan struct{}), make(chan struct{})
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		close(asked)
		<-released
	}))
	defer silent.Close()
	to := deliveryTo(t, "/", func(http.ResponseWriter, *http.Request) {})
	to.API.fromRow = []string{partURL}
	to.API.Hosts, _ = httpapi.ParseHosts(silent.URL)
	d := openAPI(t, to)

	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer close(released)
	waiting.Go(func() {
		_, _ = d.Writer(0).Write(t.Context(), t.Context(), batchAt(`{"__weir_url":"`+silent.URL+`"}`, 0))
	})
	<-asked

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := d.Writer(1).Write(ctx, t.Context(), batchAt("{}", 0)); err != nil {
		t.Errorf("the other partition has failed: %v", err)
	}
}

func TestNoAdviceSkipsAWholeArray(t *testing.T) {
	for _, status := range []int{http.StatusNotFound, http.StatusBadRequest} {
		to := deliveryTo(t, "/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		for _, to.Batch = range []int{1, 2} {
			for _, b := range []destination.Batch{batchAt("{}", 0), batchAt("{}", 0, 1)} {
				_, err := openAPI(t, to).Writer(0).Write(t.Context(), t.Context(), b)
				if err == nil || strings.Contains(err.Error(), "ignored-response-codes") != (to.Batch == 1) {
					t.Errorf("with batches of %d: %v", to.Batch, err)
				}
			}
		}
	}
}

func TestTheCheckOfAURLCountsItsKey(t *testing.T) {
	to := deliveryTo(t, "/{{id}}?token={{weir.idempotency_key}}", func(http.ResponseWriter, *http.Request) {})
	w, passed := openAPI(t, to).Writer(0), 0
	for size := 16<<10 - 100; size < 16<<10; size += 10 {
		value := `{"id":"` + strings.Repeat("x", size) + `"}`
		if (Compiled{to}).ValueCheck()([]byte(value)) != nil {
			continue
		}
		passed++
		if _, err := w.Write(t.Context(), t.Context(), batchAt(value, int64(size))); err != nil {
			t.Errorf("a value of %d bytes passes the check, and then blocks the topic: %v", size, err)
		}
	}
	if passed == 0 {
		t.Error("no value has passed the check")
	}
}
