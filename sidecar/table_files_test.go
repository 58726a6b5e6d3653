package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// priced is a job that looks each record up in a file, whose rows all have the same price.
type priced struct {
	*bench
	want string
}

const pricedKeys = "abcdefghijkl"

// newGraph returns the pipeline with a file of its own, which does not exist yet.
func (p *priced) newGraph() *topology.Graph {
	c, err := config.Parse(filepath.Join(p.t.TempDir(), "p.yaml"), fmt.Appendf(nil, `{version: 1, job: %s,
  sources: {prices: {file: prices.csv, key: sku, settle: 0s}, orders: {topic: %s, format: string}},
  operators: {priced: {from: orders, key: key, join: {with: prices, select: {sku: key, price: right.price}}}},
  sinks: {copies: {from: priced, topic: %s, format: csv}}}`, p.settings.Job, p.in, p.copies), nil)
	if err != nil {
		p.t.Fatal(err)
	}
	return c.Graph
}

func priceRows(price int) (rows string) {
	for _, key := range pricedKeys {
		rows += fmt.Sprintf("%c,%d\n", key, price)
	}
	return rows
}

// replace replaces the file of g by one that was modified in the given second.
func (p *priced) replace(g *topology.Graph, second int64, rows string) {
	path, at := g.Files()[0].Path, time.Unix(1_700_000_000+second, 0)
	err := errors.Join(os.WriteFile(path+"~", []byte("sku,price\n"+rows), 0o600), os.Chtimes(path+"~", at, at),
		os.Rename(path+"~", path))
	if err != nil {
		p.t.Fatal(err)
	}
}

// order sends a record for each key, and expects the given price.
func (p *priced) order(price int) {
	var records []kafkatest.Record
	for _, key := range []byte(pricedKeys) {
		records = append(records, kafkatest.Record{Key: []byte{key}, Value: []byte("order")})
	}
	p.e.Produce(p.in, records...)
	p.want += priceRows(price)
}

func (p *priced) await() { awaitValues(p.e, p.copies, p.want) }

func (p *priced) awaitRefusal(job func() *sidecar.Job, text string) {
	p.e.Until("the warning "+text, func(context.Context) error {
		if got := fmt.Sprint(job().Status().Warnings); !strings.Contains(got, text) {
			return errors.New(got)
		}
		return nil
	})
}

// awaitManifest waits until the newest checkpoint meets a condition.
func (b *bench) awaitManifest(what string, meets func(*checkpoint.Manifest) bool) {
	catalog := b.catalog()
	b.e.Until("a checkpoint with "+what, func(ctx context.Context) error {
		refs, err := catalog.List(ctx)
		if len(refs) == 0 {
			return errors.Join(errors.New("no checkpoint"), err)
		}
		m, err := catalog.Read(ctx, refs[0].Location, "")
		if err == nil && !meets(m) {
			return fmt.Errorf("the newest has %v and %v", m.TableFiles, m.Outputs)
		}
		return err
	})
}

func (p *priced) awaitFile(second int64) {
	p.awaitManifest("the file", func(m *checkpoint.Manifest) bool {
		return m.TableFiles[0].Modified.Unix() == 1_700_000_000+second
	})
}

func TestABadFileKeepsTheTable(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := &priced{bench: newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)}
		g := p.newGraph()
		p.settings.Graph = g
		p.start()
		p.fails(new(*tablefiles.NoTableError))
		p.replace(g, 1, priceRows(1))
		p.start()
		p.awaitFile(1)
		for rows, warning := range map[string]string{"a,\"2\n": "prices.csv:2:3", "a,2": "line break", "": "no rows"} {
			p.replace(g, 2, rows)
			p.awaitRefusal(func() *sidecar.Job { return p.job }, warning)
			p.order(1)
			p.await()
		}
		p.replace(g, 0, priceRows(2)) // a single instance also follows an older file
		p.awaitFile(0)
		p.order(2)
		p.await()
		if warnings := p.job.Status().Warnings; len(warnings) > 0 {
			t.Errorf("warnings are left: %q", warnings)
		}
		p.stop()
		p.savepoint("before")
		p.settings.Restore.Savepoint, p.settings.Restore.Claim = "before", true
		for range 2 { // from the savepoint and then from a checkpoint, both without the file
			p.settings.Graph = p.newGraph()
			p.start()
			p.order(2)
			p.await()
			p.awaitRefusal(func() *sidecar.Job { return p.job }, "no such file")
			p.crash()
		}
	})
}

// acceptTableFile changes only the coordinator's copy, and then lets an instance with an old copy
// take over.
func acceptTableFile(t *testing.T, e *kafkatest.Endpoint) {
	g := newEnsemble(t, e, 3, 3).steady()
	p := &priced{bench: g.bench}
	for _, m := range g.members {
		m.settings.Graph = p.newGraph()
		p.replace(m.settings.Graph, 1, priceRows(1))
	}
	g.startAll()
	p.order(1)
	p.await()
	first := g.role(jobstatus.RoleCoordinator)
	p.replace(first.settings.Graph, 2, priceRows(2))
	p.awaitFile(2)
	p.order(2)
	p.await()
	p.order(2)
	first.crash()
	p.order(2)
	p.await()
	p.awaitRefusal(func() *sidecar.Job { return g.role(jobstatus.RoleCoordinator).job }, "older than the table")
	for _, m := range g.members {
		p.replace(m.settings.Graph, 3, priceRows(3))
	}
	first.start()
	p.awaitFile(3)
	p.order(3)
	p.await()
}

func TestTableFileInACluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptTableFile(t, kafkatest.Fake(t).Endpoint)
	})
}
