package schemas

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// The purchase has 15 fields and 414 bytes as JSON.
const (
	purchase = `{"id":81726354,"reference":"123e4567-e89b-12d3-a456-426614174000","customer":"customer-104729",` +
		`"email":"customer-104729@example.com","status":"PAID","cents":124995,"currency":"EUR",` +
		`"created":"2026-01-31T13:45:00.123Z",` +
		`"quantity":3,"weight":2.75,"gift":false,"street":"12 Harbour Street","tags":["express","returning"],` +
		`"agent":"Mozilla/5.0 (X11; Linux x86_64) Firefox/128.0","note":"Leave the parcel at number 14."}`
	purchaseFields = "id: int, reference: string, customer: string, email: string, status: string, cents: " +
		"int, currency: string, created: string, " +
		"quantity: int, weight: float, gift: bool, street: string, tags: any, agent: string, note: string"
	batchRecords = 512
	turnRecords  = 4 * batchRecords
)

// projection returns the function that passes turnRecords copies of value through all steps of a
// pipeline that writes three fields as JSON.
func projection(r *rig, source, columns string, value []byte) func() {
	plan, err := topology.NewPlan(r.graph(fmt.Sprintf("sources: {in: {topic: in, %s}}\n"+
		"operators: {m: {from: in, map: {%s}}}\nsinks: {out: {from: m, topic: out}}",
		source, columns)), topology.Partitions{"in": 1, "out": 1}, 1)
	must(r.t, err)
	woken, steps := make(chan struct{}, 1), []verb.Operator{}
	for _, st := range plan.Steps {
		op, err := st.New(topology.OperatorContext{
			Groups: plan.Groups, Reject: func(_ *record.Record, cause error) error { return cause },
			Wake: func() {
				select {
				case woken <- struct{}{}:
				default:
				}
			},
		})
		must(r.t, err)
		steps = append(steps, op)
	}
	gated, _ := steps[0].(topology.Gated)
	var b record.Batch
	return func() {
		for range turnRecords / batchRecords {
			for b.Reset(); len(b.Records) < batchRecords; {
				b.Records = append(b.Records, record.Record{Value: value})
			}
			for gated != nil && !gated.Ready(b.Records) {
				<-woken
			}
			for _, op := range steps {
				must(r.t, op.Process(&b))
			}
		}
	}
}

// quotePurchases quotes turnRecords purchases. Like a parser, that work has many branches and calls,
// so both slow down alike when another thread shares the core. A hash does not slow down.
func quotePurchases() {
	for range turnRecords {
		quoted = strconv.AppendQuote(quoted[:0], purchase)
	}
}

// quoted is the buffer of quotePurchases.
var quoted []byte

// BenchmarkGuardProjection compares a projection from each format with quoting the JSON text.
func BenchmarkGuardProjection(b *testing.B) {
	bounds := map[string]float64{"plain": 0.39, "time_and_float": 0.56}
	for _, format := range []string{"json", "avro", "protobuf"} {
		for name, columns := range map[string]string{
			"plain":          "customer: customer, cents: cents, status: status",
			"time_and_float": "customer: customer, created: created, weight: weight",
		} {
			b.Run(format+"/"+name, func(b *testing.B) {
				r := newRig(b)
				if format == "json" {
					guard.CheckTurns(b, turnRecords, bounds[name]*2/3, quotePurchases,
						projection(r, "format: json, fields: {"+purchaseFields+"}", columns, []byte(purchase)))
					return
				}
				encoded := r.start(fmt.Sprintf("sources: {in: {topic: in, format: json, fields: {%s}}}\n"+
					"sinks: {out: {from: in, topic: encoded, format: %s, "+
					"schema: {fields: {created: timestamp, tags: list(string)}}}}", purchaseFields, format), offline.Options{}).
					run(keyed("k", purchase)).Output("encoded")[0].Value
				guard.CheckTurns(b, turnRecords, bounds[name], quotePurchases,
					projection(r, "format: "+format+", schema: {subject: encoded-value}", columns, encoded))
			})
		}
	}
}
