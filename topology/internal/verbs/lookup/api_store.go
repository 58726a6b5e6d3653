package lookup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
)

// This file makes the requests of a lookup in an API, and tells a bad key from an outage.

const (
	// fetchTime is the time after which a fetch starts no further request, so that its first answers
	// do not wait long for the last ones.
	fetchTime = time.Second
	// outageKeys is the number of keys that, if the API refuses them all without a success in between,
	// suggest that it is broken.
	outageKeys = 10

	ignoreAdvice = "if that status means that there is no such row, list it in " +
		"'http.source.lookup.ignored-response-codes' (api.ignored_codes in a pipeline file)"
)

// apiStore implements call.Store.
type apiStore struct {
	// rows decodes the keys and encodes the answers. It has no finder.
	rows   store
	client *httpapi.Client
	// inFlight has an element for each request.
	inFlight chan struct{}
	mu       struct {
		sync.Mutex
		// good is the last key that the API has answered, and refused has the encoded keys that it has
		// refused since, up to outageKeys.
		good    dblookup.Key
		refused map[string]bool
	}
}

// reply is the outcome of one key. Exactly one of answer and failure is set.
type reply struct {
	answer  []byte
	failure *service.Error
	// isSuccess is true if the answer comes from the API.
	isSuccess bool
}

func (r reply) succeeded() bool { return r.isSuccess }

func newAPIStore(l *lookup) *apiStore {
	s := &apiStore{
		rows: store{lookup: l}, client: httpapi.NewClient(l.api.API, l.api.requests),
		inFlight: make(chan struct{}, l.api.requests),
	}
	s.mu.refused = map[string]bool{}
	return s
}

// String implements call.Store.
func (s *apiStore) String() string { return "the API " + s.rows.table.Name.String() }

// Probe implements call.Store.
func (s *apiStore) Probe(ctx context.Context) error { return s.rows.api.Reach(ctx) }

// Close implements call.Store.
func (s *apiStore) Close() { s.client.Close() }

// Fetch implements call.Store. It returns the answers before the first key that meets an outage. A key
// that the API refuses gets an error as its answer, unless the API seems to refuse all keys.
func (s *apiStore) Fetch(ctx context.Context, encoded [][]byte) (answers [][]byte, _ error) {
	keys := s.rows.decode(encoded)
	replies := s.askAll(ctx, keys)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	// A success does not vouch for the other keys of the fetch, because the API may have broken since.
	good := slices.IndexFunc(replies, reply.succeeded)
	if good >= 0 {
		s.noteSuccess(keys[good])
	}
	for i, r := range replies {
		outage := r.failure
		if outage != nil && outage.Kind == service.Failed {
			r.answer, outage = errorAnswer(fmt.Errorf("%s: %w", s, r.failure)), nil
			if s.seemsBroken(ctx, encoded[i]) {
				outage = brokenAPI(r.failure)
			}
		}
		if outage != nil && i == 0 {
			return nil, outage
		}
		if outage != nil {
			break
		}
		answers = append(answers, r.answer)
	}
	return answers, nil //nolint:nilerr // the next fetch begins with the key that has met the outage
}

// askAll returns the replies for the first keys, of which there is at least one unless ctx has ended.
// It stops after an outage, after fetchTime, and once the answers have enoughBytes.
func (s *apiStore) askAll(ctx context.Context, keys []dblookup.Key) []reply {
	replies, deadline := make([]reply, len(keys)), time.Now().Add(fetchTime)
	var requests sync.WaitGroup
	var size atomic.Int64
	var isDown atomic.Bool

	asked := 0
	for ; asked < len(keys) && s.awaitTurn(ctx); asked++ {
		if asked > 0 && (isDown.Load() || size.Load() >= enoughBytes || time.Now().After(deadline)) {
			<-s.inFlight
			break
		}
		r, key := &replies[asked], keys[asked]
		requests.Go(func() {
			*r = s.ask(ctx, key)
			size.Add(int64(len(r.answer)))
			if r.failure != nil && r.failure.Kind != service.Failed {
				isDown.Store(true)
			}
			<-s.inFlight
		})
	}
	requests.Wait()
	return replies[:asked]
}

// awaitTurn adds an element to inFlight, and reports false if ctx ends first.
func (s *apiStore) awaitTurn(ctx context.Context) bool {
	select {
	case s.inFlight <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// ask makes the request for one key.
func (s *apiStore) ask(ctx context.Context, key dblookup.Key) reply {
	if s.rows.api.URL == nil {
		return reply{failure: httpapi.ErrNoURL}
	}
	request, err := s.rows.requestFor(key)
	switch {
	case errors.Is(err, httpapi.ErrEmptySegment): // no resource has an empty name
		return reply{answer: noRows}
	case err != nil:
		return reply{answer: errorAnswer(fmt.Errorf("%s: %w", s, err))}
	}

	body, failure := s.client.Do(ctx, request)
	if failure != nil {
		if failure.Status == http.StatusNotFound || failure.Kind == service.Failed && failure.Status/100 != 2 {
			failure.Cause = fmt.Errorf("%w; %s", failure.Cause, ignoreAdvice)
		}
		return reply{failure: failure}
	}

	rows, err := s.rows.rowsOf(key, body)
	if err != nil {
		return reply{failure: &service.Error{Kind: service.Failed, Cause: err}}
	}
	return reply{answer: s.rows.answer(dblookup.Result{Rows: rows}), isSuccess: true}
}

// noteSuccess remembers a key that the API has answered. It copies the key.
func (s *apiStore) noteSuccess(key dblookup.Key) {
	own := make(dblookup.Key, len(key))
	for i, part := range key {
		own[i] = slices.Clone(part)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.good = own
	clear(s.mu.refused)
}

// seemsBroken counts a refused key, and reports whether the API is the likelier cause. That is so once
// it has refused outageKeys different keys in a row, and then also fails for the last good one.
func (s *apiStore) seemsBroken(ctx context.Context, encoded []byte) bool {
	s.mu.Lock()
	if len(s.mu.refused) < outageKeys {
		s.mu.refused[string(encoded)] = true
	}
	isDoubtful, good := len(s.mu.refused) == outageKeys, s.mu.good
	s.mu.Unlock()

	if !isDoubtful {
		return false
	}
	if good == nil || !slices.ContainsFunc(s.askAll(ctx, []dblookup.Key{good}), reply.succeeded) {
		return true
	}
	s.noteSuccess(good)
	return false
}

func brokenAPI(example *service.Error) *service.Error {
	return &service.Error{Kind: service.NotNow, Status: example.Status, Cause: fmt.Errorf(
		"the API has refused %d keys in a row, so Weir holds the records back: %w", outageKeys, example.Cause)}
}
