package call

import (
	"context"
	"math"
	"slices"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/retry"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

const (
	defaultBatch, maxBatch = 500, 10_000
	defaultLanes, maxLanes = 4, 64
)

// Verb returns the definition. The verb shares the options ttl and ttl_time with aggregate.
// Among functions may be the replacements of a test for its services.
func Verb(functions []invoke.Function, aggregate *verb.Verb) verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "call", Form: verb.Section, Keys: serviceKeys(), Changeable: true,
			Doc: "Sends the records to a service over HTTP and emits its results. " +
				"With key, the service has state and timers, and ttl and ttl_time apply to that state.",
		},
		Options:  Options(aggregate),
		Roles:    verb.Roles{"call": verb.RoleNone, ReturnsKey: verb.RoleNone},
		Compile:  func(c *verb.Compiler) verb.Compiled { return compile(c, functions) },
		NewState: func() verb.State { return new(managed.State) },
	}
}

// serviceKeys returns the keys that tell how to reach a service, and how much to send.
func serviceKeys() []verb.Property {
	return append(endpoint.Properties(),
		verb.Property{
			Name: "batch", Changeable: true, Doc: "Most events in one call, from 1 to 10000; 500 by default. " +
				"Calls start small and grow while replies are quick. Weir never waits to fill a call.",
		},
		verb.Property{
			Name: "lanes", Changeable: true, Doc: "Most calls that one subtask has in flight, from 1 to 64; 4 by default.",
		},
	)
}

// settings are what the pipeline file says about one operator.
type settings struct {
	// operator is the operator's name, which each call carries.
	operator     string
	endpoint     service.Endpoint
	batch, lanes int
	// input describes the records that become events, and branches the outputs that a result may
	// name.
	input    managed.Input
	branches managed.Outputs
	// local is nil unless a Go function takes the place of the service.
	local *invoke.Function
	// stateError stops the job if that function sets state or a timer. It is nil if the function may.
	stateError error
	// retry is nil unless the operator has that option.
	retry *retry.Policy
	// throttle is shared by the subtasks of the instance, because they share the service.
	throttle *service.Throttle
}

func newSettings(c *verb.Compiler, section verb.Arg, e service.Endpoint) *settings {
	s := &settings{
		operator: c.Name, endpoint: e,
		batch: count(c, section.Get("batch"), defaultBatch, maxBatch),
		lanes: count(c, section.Get("lanes"), defaultLanes, maxLanes),
	}
	s.throttle = service.NewThrottle(e.Timeout, math.MaxInt, s.batch) // the lanes limit the calls
	return s
}

// compile compiles the verb call. The operator has state and timers only if it has a key.
func compile(c *verb.Compiler, functions []invoke.Function) verb.Compiled {
	section := c.Args.Get("call")
	f := CompileFunction(c, "call")
	s := newSettings(c, section, endpoint.Parse(c, section))
	// The description (Does) leaves out the section call. Each instance may reach the service at its
	// own address, and such instances must still count as running the same pipeline.
	options := slices.DeleteFunc(slices.Clone(c.Args.Items), func(a verb.Arg) bool { return a.Name == "call" })
	f.Compiled.Does = args.Describe("call the service", verb.Arg{Items: options})
	if standIn, found := StandInFor(f.name, functions); found {
		standIn.Concurrency, standIn.Timeout = 1, service.DefaultTimeout
		return CompileAsyncFunction(c, &standIn, f)
	}
	return s.complete(c, f)
}

// complete adds the operator to f.Compiled.
func (s *settings) complete(c *verb.Compiler, f *Function) verb.Compiled {
	s.input, s.branches, s.retry = f.Input, f.Outputs, retry.ParsePolicy(c)
	compiled := f.Compiled
	compiled.Async, compiled.Probe = true, s.probe
	if c.HasKey {
		compiled.New = func(ctx *verb.Context) (verb.Operator, error) { return newStateful(ctx, s, f) }
	} else {
		compiled.New = func(ctx *verb.Context) (verb.Operator, error) { return newStateless(ctx, s) }
	}
	return compiled
}

// probe makes a call with no keys on a new connection. A Go function is always reachable.
func (s *settings) probe(ctx context.Context) error {
	if s.local != nil {
		return nil
	}

	client := service.NewClient(s.endpoint, 1, nil)
	defer client.Close()
	return client.Probe(ctx, s.operator)
}

// count returns the value of a, which must be from 1 to most, or byDefault if a is not given.
func count(c *verb.Compiler, a verb.Arg, byDefault, most int64) int {
	if !a.Given() {
		return int(byDefault)
	}
	return int(c.Int(a, 1, most))
}
