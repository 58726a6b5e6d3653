// Command chainservice is the HTTP service that the verb "call" uses in the chaos tests. Each result
// has a random token, and the token of the previous result of its key. So the output shows any state
// that was lost, repeated or invented.
//
// Usage: chainservice ADDRESS. A POST to /fault/KIND returns once a call has met that fault.
package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/tests/servicetest"
)

// link is the state of a key, and each of its results. Token is a random name for the link, and
// Previous is the Token of the link before it. ID is that of the invocation that has made it.
type link struct {
	ID, Previous, Token string
	// Fired is the timer that has caused the link, and Armed the one that is pending after it.
	Fired, Armed string
}

// chain is the function of the service. It appends a link to the chain of a key, and makes that
// link both the result and the new state. If no timer is pending, one record in 20 sets a timer
// that is due within 300 ms. A timer is named after the link that has set it.
func chain(in *servicetest.Invocation) (err error) {
	var l link
	if err := json.Unmarshal(in.State, &l); err != nil {
		return err
	}
	l.ID, l.Previous, l.Token, l.Fired = in.ID, l.Token, fmt.Sprintf("%016x", rand.Uint64()), in.Timer
	if in.Timer != "" {
		l.Armed = ""
	} else if l.Armed == "" && rand.IntN(20) == 0 {
		l.Armed, in.Timers[l.Token] = l.Token, new(in.Now+rand.Int64N(300))
	}
	in.Results = []servicetest.Result{{Value: l}}
	in.State, err = json.Marshal(l)
	return err
}

// fault waits for a call with keys, and then affects all requests for a short time. A call without
// keys has no events: Weir sends it only to check the service.
type fault struct {
	kind string
	// met is closed by the first call with keys. That call also sets until, the end of the fault in
	// Unix nanoseconds.
	met   chan struct{}
	until atomic.Int64
}

const faultLasts = 100 * time.Millisecond

// faults holds the fault that was requested last.
type faults struct{ current atomic.Pointer[fault] }

// arm serves POST /fault/KIND. It responds once a call has met the fault, and withdraws the fault
// if the client gives up before that.
func (f *faults) arm(w http.ResponseWriter, r *http.Request) {
	armed := &fault{kind: r.PathValue("kind"), met: make(chan struct{})}
	f.current.Store(armed)
	select {
	case <-armed.met:
		w.WriteHeader(http.StatusNoContent)
	case <-r.Context().Done():
		f.current.Store(nil)
	}
}

// intercept sees each call before chain does, and reports whether it has answered the call itself.
// It always fails a call with the value "poison". Other calls get the current fault while that
// lasts.
func (f *faults) intercept(w http.ResponseWriter, r *http.Request, c *servicetest.Call) bool {
	for _, k := range c.Keys {
		for _, e := range k.Events {
			if string(e.Value) == `"poison"` {
				http.Error(w, "poison", http.StatusInternalServerError)
				return true
			}
		}
	}
	armed := f.current.Load()
	if armed == nil {
		return false
	}
	if len(c.Keys) > 0 && armed.until.CompareAndSwap(0, time.Now().Add(faultLasts).UnixNano()) {
		close(armed.met)
	}
	return time.Now().UnixNano() < armed.until.Load() && misbehave(armed.kind, w, r, len(c.Keys))
}

// misbehave applies a kind of fault to a call with the given number of keys. It reports whether it
// has answered the call. Its JSON replies have the token "forged", which shows in the output if
// Weir accepts one of them. An unknown kind aborts the connection.
func misbehave(kind string, w http.ResponseWriter, r *http.Request, keys int) bool {
	forged := servicetest.Outcome{
		State: []byte(`{"Token":"forged"}`), Emit: []servicetest.Result{{Value: link{Token: "forged"}}},
	}
	outcomes := make([]servicetest.Outcome, keys+1)
	for i := range outcomes {
		outcomes[i] = forged
	}
	tooMany, _ := json.Marshal(map[string]any{"keys": outcomes})
	plausible, _ := json.Marshal(map[string]any{"keys": outcomes[:keys]})
	switch kind {
	case "slow":
		time.Sleep(rand.N(1500 * time.Millisecond))
		return false
	case "hang":
		<-r.Context().Done()
	case "truncate":
		_, _ = w.Write(plausible[:len(plausible)-1])
	case "count":
		_, _ = w.Write(tooMany)
	case "garbage":
		_, _ = fmt.Fprintf(w, "<html>\x00\xff%x", rand.Uint64())
	case "endless":
		for _, err := w.Write(plausible); err == nil; {
			_, err = fmt.Fprintf(w, "%65536s", "")
		}
	case "error":
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = w.Write(plausible)
	default:
		panic(http.ErrAbortHandler)
	}
	return true
}

func main() {
	f, mux := new(faults), http.NewServeMux()
	mux.HandleFunc("POST /fault/{kind}", f.arm)
	mux.Handle("POST /chain", servicetest.Service{Func: chain, Intercept: f.intercept})
	server := http.Server{Addr: os.Args[1], Handler: mux, ReadHeaderTimeout: time.Minute}
	fmt.Fprintln(os.Stderr, server.ListenAndServe())
	os.Exit(1)
}
