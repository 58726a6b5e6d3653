// Package service is the destination that a sink's section "deliver" selects. It posts records over
// HTTP. Its position in each partition is stored only with checkpoints, so a service gets each record
// at least once. An existing API can take the place of the service (api.go).
package service

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

const defaultBatch, maxBatch = 500, 10_000

// Kind defines the sink option "deliver": its keys in a pipeline file, and how it is compiled. A trial
// run keeps this destination (InTrials), and its sink may omit fields from the values (AllowsOmit).
func Kind() kind.Kind {
	return kind.Kind{Property: property(), InTrials: true, AllowsOmit: true, Compile: compile}
}

func property() verb.Property {
	return verb.Property{
		Name: "deliver", Form: verb.Section,
		Doc: "Posts each committed record of the topic to a service, at least once and in order per partition.",
		Keys: append(endpoint.Properties(),
			verb.Property{Name: "batch", Doc: "Most records in one call, from 1 to 10000; 500 by default."},
			apiProperty()),
	}
}

// Delivery tells where the records of a sink's topic are posted.
type Delivery struct {
	// Endpoint is unused unless API is nil.
	Endpoint service.Endpoint
	API      *API
	// Batch is the greatest number of records in one call.
	Batch int
	// Format is that of the values in the topic.
	Format format.Format
}

// Compiled implements kind.Compiled.
type Compiled struct{ *Delivery }

// Describe implements kind.Compiled.
func (d Compiled) Describe() destination.Target {
	if d.API != nil {
		// The writer cuts its own requests, so even small ones can come from a large batch.
		return destination.Target{
			Label: "HTTP", API: true, Batch: max(d.Batch, defaultBatch), Atomic: !d.API.isSingle,
			Open: func(env destination.Env) destination.Destination { return newAPIDestination(d.Delivery, env) },
		}
	}
	return destination.Target{
		Label: "HTTP", Batch: d.Batch,
		Open: func(env destination.Env) destination.Destination { return newServiceDestination(d.Delivery, env) },
	}
}

// ValueCheck implements kind.ValueChecker.
func (d Compiled) ValueCheck() func([]byte) error {
	if d.API == nil {
		return nil
	}
	rows := d.API.newReader()
	return func(value []byte) error {
		_, err := rows.read(value)
		return err
	}
}

// Reach tests whether the service or the API accepts a connection. It sends no request.
func (d *Delivery) Reach(ctx context.Context) error {
	if d.API != nil {
		return d.API.Reach(ctx)
	}
	return d.Endpoint.Reach(ctx)
}

func compile(c *kind.Compiler, given verb.Arg, sink *kind.Sink) kind.Compiled {
	d := &Delivery{Batch: defaultBatch}
	if given.Get(endpoint.APIKey).Given() {
		d.API = compileAPI(c, given, sink)
	} else {
		d.Endpoint = endpoint.Parse(c.Values, given)
	}
	if batch := given.Get("batch"); batch.Given() {
		d.Batch = int(c.Values.Int(batch, 1, maxBatch))
	}

	for _, in := range sink.Inputs {
		d.Format = in.Format
		if in.Format != sink.Inputs[0].Format {
			c.Errorf(given, "the sink writes values of several formats (%s), expected one: set the sink's format",
				sink.FormatName)
		}
	}
	if sink.Encoding.HasSchema() {
		c.Errorf(given, "Weir does not deliver records with schemas; move deliver to a second sink with format: json")
	}
	return Compiled{d}
}
