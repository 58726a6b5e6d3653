package stored

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/released/internal/fixture"
	"github.com/weirstream/weir/tests/released/internal/functions"
	"github.com/weirstream/weir/tests/virtual"
)

// patience is the virtual time within which a step must have its results.
const patience = time.Minute

// database is a real server with the tables of a fixture. The zero value stands for none.
type database struct {
	url   string
	query func(statements string) []string
}

// replay continues one fixture with the working tree.
type replay struct {
	t        *testing.T
	fixture  *fixture.Fixture
	places   fixture.Places
	file     string
	observer fixture.Observer
	// running has the instances of the current step.
	running []*program
}

// continueJob runs all steps of a fixture in virtual time, and returns the first deviation from its
// results. open is called in virtual time. It may be nil if the job has no database.
func continueJob(t *testing.T, f *fixture.Fixture, open func(*testing.T) database) (deviation error) {
	withReplay(t, f, open, func(r *replay) { deviation = r.run() })
	return deviation
}

// withReplay restores a fixture, and calls use in virtual time.
func withReplay(t *testing.T, f *fixture.Fixture, open func(*testing.T) database, use func(*replay)) {
	places := f.Places
	places.Dir = t.TempDir()
	t.Chdir(places.Dir) // a script may name its input by a relative path
	if places.Registry != "" {
		places.Registry = fixture.StartRegistry(t, f.Schemas)
	}

	virtual.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(f.Time))
		if !time.Now().Equal(f.Time) {
			t.Fatalf("the virtual clock begins after the recording of %v", f.Time)
		}

		var db database
		if open != nil {
			db = open(t)
			db.query(f.Tables)
		}
		use(newReplay(t, f, places, db))
	})
}

// newReplay restores the broker and the service at their recorded addresses in the virtual network.
func newReplay(t *testing.T, f *fixture.Fixture, places fixture.Places, db database) *replay {
	network := virtual.NewProcess(t)
	t.Cleanup(network.Unplug)
	broker := f.Kafka.Restore(t, kfake.Ports(int(netip.MustParseAddrPort(places.Broker).Port())))

	service := &functions.Service{}
	service.AddDeliveries(f.Deliveries...)
	if address, ok := strings.CutPrefix(places.Service, "http://"); ok {
		listener, err := network.Listen(t.Context(), "tcp", address)
		must(t, err)
		serve(t, listener, service)
	}

	places.Database = db.url
	file := f.Unpack(t, places)
	allowNullKeys(t, file)
	return &replay{t: t, fixture: f, places: places, file: file, observer: fixture.Observer{
		T: t, Kafka: broker.Endpoint, Dir: places.Dir, Service: service, Query: db.query,
		Client: &http.Client{Transport: &http.Transport{DialContext: network.Dial}}, Listen: listenAddress(0),
	}}
}

func serve(t *testing.T, listener net.Listener, handler http.Handler) {
	server := &http.Server{Handler: handler, BaseContext: func(net.Listener) context.Context { return t.Context() }}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	t.Cleanup(func() { server.Close() })
}

// listenAddress returns the http.listen of an instance. No recorded server has such a low port.
func listenAddress(instance int) string { return fmt.Sprint("127.0.0.1:", 100+instance) }

func (r *replay) run() error {
	var want fixture.Results
	for i, step := range r.fixture.Steps {
		want = step.Want
		if err := r.start(step); err != nil {
			return err
		}
		if err := r.await(fmt.Sprint("step ", i+1), want); err != nil {
			return err
		}
	}

	// The job could still repeat a result, so the outputs that outlast it are compared again.
	for _, p := range r.running {
		if err := p.stop(); err != nil {
			return err
		}
	}
	outputs := slices.DeleteFunc(slices.Clone(r.fixture.Outputs), func(o fixture.Output) bool {
		return o.Kind == fixture.View
	})
	got := r.observer.Read(outputs)
	for _, o := range r.fixture.Outputs {
		if o.Kind == fixture.View {
			got[o.Name] = want[o.Name]
		}
	}
	return want.Compare("after the stop", got)
}

func (r *replay) start(step *fixture.Step) error {
	for _, p := range r.running {
		p.kill()
	}
	r.running = nil

	step.Produce(r.observer.Kafka)
	for _, command := range step.Commands {
		if err := startProgram(r.t, slices.Concat(command, []string{r.file})).wait(); err != nil {
			return err
		}
	}

	for i, flags := range step.Instances {
		args := []string{"run", r.file, "--http-listen", listenAddress(i)}
		for _, flag := range flags {
			args = append(args, r.fixture.Places.Move(flag, r.places))
		}
		r.running = append(r.running, startProgram(r.t, args))
	}
	return nil
}

// await waits until the job has the given results. Reading them is expensive, so the pauses grow.
func (r *replay) await(step string, want fixture.Results) error {
	deadline := time.Now().Add(patience)
	for pause := time.Second; ; pause *= 2 {
		time.Sleep(pause)
		for _, p := range r.running {
			if p.hasEnded() {
				return fmt.Errorf("%s: %w", step, p.failure())
			}
		}

		err := want.Compare(step, r.observer.Read(r.fixture.Outputs))
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%w\nThe log ends with:\n%s", err, r.running[0].output.Tail())
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
