package service

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
)

// ledger applies each request once, by its idempotency key. It loses every fourth reply.
type ledger struct {
	sync.Mutex
	keys     map[string]bool
	applied  []int64
	requests int
}

func (l *ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.Lock()
	defer l.Unlock()
	var rows []struct{ N, Shop int64 }
	body, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(body, &rows) // the test notices missing rows

	key := r.URL.Query().Get("token")
	for _, row := range rows {
		if !l.keys[key] && r.URL.Path == fmt.Sprint("/", row.Shop) && key == r.Header.Get("Idempotency-Key") {
			l.applied = append(l.applied, row.N)
		}
	}
	l.keys[key] = true
	l.requests++
	if l.requests%4 == 0 {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// topic has transactions, each of which ends with a marker.
type topic struct {
	records []record.Record
	starts  []int64
	end     int64
}

func drawTopic(random *rand.Rand) (t topic) {
	for range 6 {
		t.starts = append(t.starts, t.end)
		for range 1 + random.IntN(25) {
			value := fmt.Appendf(nil, `{"n":%d,"shop":%d}`, t.end, random.IntN(9)/8)
			t.records, t.end = append(t.records, record.Record{Offset: t.end, Value: value}), t.end+1
		}
		t.end++
	}
	return t
}

// fetch returns a batch of a random size, which may be empty or end anywhere.
func (t *topic) fetch(from int64, random *rand.Rand) destination.Batch {
	to := min(from+random.Int64N(20), t.end)
	b := destination.Batch{Next: record.Position{Offset: to}, Starts: t.starts}
	for _, r := range t.records {
		if from <= r.Offset && r.Offset < to {
			b.Records = append(b.Records, r)
		}
	}
	b.Unfinished = b.Records != nil && to < t.end
	return b
}

func TestABatchIsTheSameAfterACrash(t *testing.T) {
	l := new(ledger)
	server := httptest.NewServer(l)
	defer server.Close()
	address, err := httpapi.ParseURL(server.URL + "/{{shop}}?token={{weir.idempotency_key}}")
	if err != nil {
		t.Fatal(err)
	}
	to := &Delivery{Batch: 7, API: &API{API: &httpapi.API{
		URL: address, Endpoint: service.Endpoint{URL: server.URL}, Method: http.MethodPost, ContentType: "text/plain",
		Success: httpapi.Codes{http.StatusOK: true},
	}, requests: 1}}
	d := newAPIDestination(to, destination.Env{Topic: "out"})
	defer d.Close()

	for seed := range uint64(20) {
		l.keys, l.applied = map[string]bool{}, nil
		random := rand.New(rand.NewPCG(seed, 0))
		in := drawTopic(random)
		w, next, cursors := d.Writer(0), int64(0), []int64{0}
		for cursors[len(cursors)-1] < in.end {
			switch random.IntN(8) {
			case 0: // a crash, after which the checkpoint has an older cursor
				cursors = cursors[:max(1, len(cursors)-random.IntN(3))]
				w, next = d.Writer(0), cursors[len(cursors)-1]
			case 1: // the reader starts again
				next = cursors[len(cursors)-1]
			}

			b := in.fetch(next, random)
			for isFirst := true; isFirst || len(b.Records) > 0; {
				if done, err := w.Write(t.Context(), t.Context(), b); err == nil {
					b.After(done.Taken) // as package deliver does; it panics if no record was taken
					b.Records, cursors, isFirst = b.Records[done.Taken:], append(cursors, done.Cursor.Offset), false
				}
			}
			next = b.Next.Offset
		}

		var want []int64
		for _, r := range in.records {
			want = append(want, r.Offset)
		}
		if !slices.Equal(l.applied, want) || len(l.keys) > len(want)/2 {
			t.Fatalf("seed %d: %d requests have applied %v, want %v", seed, len(l.keys), l.applied, want)
		}
	}
}

func TestARecreatedTopicHasOtherKeys(t *testing.T) {
	address, _ := httpapi.ParseURL("http://api.test/")
	d := &apiDestination{topic: "out", Delivery: &Delivery{API: &API{API: &httpapi.API{URL: address}}}}
	keyOf := func(timestamp int64) string {
		r, err := d.encode(&apiRequest{bodies: []byte("{}"), count: 1, timestamp: timestamp}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return r.Header.Get("Idempotency-Key")
	}

	// A job that is upgraded between a request and its repetition must give the same key.
	if got := keyOf(1); got != "64218339-4aba-5d45-976d-19516f78a32a" || got == keyOf(2) {
		t.Errorf("the keys are %s and %s", got, keyOf(2))
	}
}

func TestARowGivesOnlyTheAllowedParts(t *testing.T) {
	a := (&API{API: &httpapi.API{}, fromRow: []string{partBody}}).newReader()
	for value, want := range map[string]string{
		`{"__weir_method":"DELETE"}`: "does not allow", `{"__weir_\u0075rl":"http://a.test"}`: "does not allow",
		`{"__weir_body":"1,2"}`: "cannot be in a batch", `{"__weir_body":null}`: "is null", `[]`: "not a JSON object",
		``: "not a JSON object", `{"__weir_body":"[1]"}`: "<nil>",
	} {
		if _, err := a.read([]byte(value)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", value, err, want)
		}
	}
}

func TestAReaderKeepsNothingOfEarlierRows(t *testing.T) {
	address, _ := httpapi.ParseURL("http://api.test/{{id}}")
	rows := (&API{API: &httpapi.API{URL: address}}).newReader()
	for _, c := range []struct{ value, want string }{
		{`{"id":".."}`, "the segment"}, {`{"id":".."}`, "the segment"}, {`{"id":7}`, "<nil>"}, {`{"id":7}`, "<nil>"},
		{`{"id":""}`, "is empty"}, {`{"id":7}`, "<nil>"}, {`{"other":7}`, "needs the column id"},
	} {
		if _, err := rows.read([]byte(c.value)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.value, err, c.want)
		}
	}
}

func FuzzSplitParts(f *testing.F) {
	for _, seed := range []string{
		`{}`, ` { "a" : [1, 2] , "__weir_url":"x" ,"b":{"__weir_url":1}} `, `{"__weir_body":1}`,
		`{"a":1,}`, "{}\v", `{"a":"\ud800"}`, `{"a":1}x`, `{"a"`, `{ }`, "{\"a\":\"\xff\"}", "{\"a\":\"\t\"}",
		`{ "a" : [1, 2] , "__weir_url":"x" ,"b":{"__weir_url":1} }`, `{"a":1,"a":2,"__weir_x":3}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var want, got map[string]json.RawMessage
		invalid := json.Unmarshal(value, &want)
		s := newSplitter(slices.Collect(maps.Keys(want)))
		// The lister refuses a text that starts with a space.
		unlisted, _, unlistedErr := s.split(append([]byte(" "), value...))
		unlisted = bytes.Clone(unlisted)
		body, fields, err := s.split(value)
		if !bytes.Equal(body, unlisted) {
			t.Fatalf("%q gives %q, %v, and without the lister %q, %v", value, body, err, unlisted, unlistedErr)
		}
		if err != nil {
			return
		}

		if invalid != nil || json.Unmarshal(body, &got) != nil {
			t.Fatalf("%q gives %q", value, body)
		}
		for name, member := range want {
			if string(fields[name]) != string(member) {
				t.Fatalf("%q has %q for %s", value, fields[name], name)
			}
		}
		for _, part := range parts {
			delete(want, partPrefix+part)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q gives %q", value, body)
		}
	})
}
