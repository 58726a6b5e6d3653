package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/internal/provider"
)

// life is a job with its surroundings.
type life struct {
	t        *testing.T
	broker   *broker
	services *services
	callees  *callees
	job      *deployment
	script   script
	outputs  map[string]*output
	letters  deadLetters
	damage   knownDamage
	watcher  *verdictWatcher
	// movedAt is the number of changes before the current topic of the orders. origins has its value
	// at the first deployment of each query, because the query's history begins there.
	movedAt int
	origins map[string]int
	// savepoints are those that the job has, the newest first.
	savepoints []savepoint
	// settled is the number of changes whose results are checked.
	settled int
	// disturbed is true if there was a fault or a deployment since then.
	disturbed bool
	// isTampered is true while an append topic shows other records than it has.
	isTampered    bool
	hasRolledBack bool
	// hasOtherWriter is true once another producer has written to an upsert topic.
	hasOtherWriter bool
	// counts has the number of operations, and of each outcome.
	counts map[string]int
}

// newLife performs the operation job. Its requests are the backlog at the first start.
func newLife(t *testing.T, o operation, counts map[string]int) *life {
	l := &life{
		t: t, broker: newBroker(t), outputs: map[string]*output{}, disturbed: true, counts: counts,
		script: script{ordersTopic: orders, limits: map[string]int{}}, origins: map[string]int{},
		callees: newCallees(t),
	}
	for _, input := range inputs {
		l.broker.CreateExactTopic(input, partitions, settingsOf(input)...)
	}
	l.broker.createOutput(deadLetterTopic, true)
	l.services = &services{broker: l.broker, random: randomOf(o), ordersTopic: orders}
	l.services.open()

	l.job = newDeployment(t, l.broker.Brokers()[0], cmp.Or(o.numbers["instances"], 1))
	l.job.urls = strings.NewReplacer("@function", l.callees.functionURL, "@mail", l.callees.mail.URL,
		"@api", l.callees.api.url, "@tally", l.callees.tallyURL, "@screen", l.callees.handlerURL)
	l.job.pipeline = fmt.Sprintf(handlerPipeline, l.callees.handlerURL, cmp.Or(o.numbers["batch"], 500))
	if o.has("unaligned") {
		l.job.set("weir.checkpoint.alignment", "unaligned")
	}
	if size := o.numbers["cache-mib"]; size > 0 {
		l.job.set("weir.state.cache", fmt.Sprint(size, "MiB"))
	}
	if o.has("mini-batch") {
		l.job.set("table.exec.mini-batch.enabled", "true")
	}
	if o.has("managed") {
		l.useManagedKafka(o.numbers["request-bytes"])
	}
	l.job.parallelism = cmp.Or(o.numbers["parallelism"], 1)
	l.script = l.edited(o)
	l.trade(o)
	if rows := o.numbers["rows"]; rows > 0 {
		for _, table := range []string{members, visitors} {
			l.services.grow(table, rows, func() {})
			l.markRecomputing(table)
		}
	}
	l.job.start(l.script)
	l.settle()
	return l
}

func randomOf(o operation) *rand.Rand { return rand.New(rand.NewPCG(uint64(o.numbers["seed"]), 0)) }

// perform carries one operation out. The argument count is the number of requests that the services
// get meanwhile, and seed draws those.
func (l *life) perform(o operation) {
	l.services.random = randomOf(o)
	switch o.name {
	case "trade":
		l.trade(o)
	case "burst":
		l.services.trade(o.numbers["count"], 2*time.Millisecond)
	case "transaction":
		l.services.inTransaction(!o.has("abort"), func() { l.trade(o) })
	case "pause":
		time.Sleep(time.Duration(o.numbers["seconds"]) * time.Second)
	case "settle":
		l.settle()
	case "verify":
		l.verify(o)
	case "read":
		l.readView(o)

	case "trim":
		l.settle()
		l.damage.lostInput = true
		l.broker.trim(l.script.topicOf(o.topic), o.numbers["percent"])
	case "policy":
		l.settle()
		l.damage.lostInput = true
		l.broker.setPolicy(l.script.topicOf(o.topic), o.policy)
	case "grow":
		l.grow(o)
	case "churn":
		l.churn(o)
	case "shuffle":
		l.shuffle(o)
	case "stop":
		l.stop(o)

	case "kill":
		l.kill(o)
	case "isolate":
		l.isolate(o)
	case "slow":
		l.job.delay(l.instanceOf(o), time.Duration(o.numbers["ms"])*time.Millisecond)
	case "outage":
		l.outage(o)
	case "shutdown":
		l.shutDown(o)
	case "latency":
		l.callees.latency.Store(int64(o.numbers["ms"]) * int64(time.Millisecond))
	case "refuse":
		l.refuseLogins(o)
	case "renew":
		l.renew()
	case "throttle":
		l.broker.gate.Change(func(r *provider.Rules) { r.LoginGap = time.Duration(o.numbers["ms"]) * time.Millisecond })
	case "rescale":
		l.rescale(o)
	case "roll":
		l.restart(o)

	case "edit":
		l.edit(o, l.edited(o))
	case "move":
		l.damage.lostInput = true
		l.move(o)
	case "skip":
		l.skip(o)
	case "acknowledge":
		l.acknowledge()
	case "upgrade":
		l.upgrade(o)
	case "rebuild":
		l.rebuild(o)
	case "rollback":
		l.rollBack(o)
	case "redrive":
		l.redrive(o)
	case "job":
		l.t.Fatal("job must be the first operation")
	default:
		incidents[o.name].perform(l, o)
	}
}

func (l *life) trade(o operation) {
	if count := o.numbers["count"]; count > 0 {
		l.services.trade(count, 400*time.Millisecond)
	}
}

func (l *life) instanceOf(o operation) *instance {
	return l.job.instances[o.numbers["instance"]%len(l.job.instances)]
}

func (l *life) kill(o operation) {
	l.disturbed = true
	i := l.instanceOf(o)
	l.job.kill(i)
	if o.has("wipe") {
		must(l.t, os.RemoveAll(l.job.stateDir(i)))
	}
	l.trade(o)
	l.job.start(l.script)
}

func (l *life) isolate(o operation) {
	l.disturbed = true
	l.job.isolate(l.instanceOf(o), true)
	l.trade(o)
	l.job.isolate(l.instanceOf(o), false)
}

func (l *life) rescale(o operation) {
	l.disturbed = true
	for _, i := range l.job.instances {
		l.job.kill(i)
	}
	l.trade(o)
	l.job.parallelism = o.numbers["parallelism"]
	l.job.start(l.script)
}

func (l *life) restart(o operation) {
	for _, i := range l.job.instances {
		l.job.awaitReady(i)
	}
	l.deploy(o, l.script)
}

// readView writes orders, and checks that a read of totals with after= has their effect.
func (l *life) readView(o operation) {
	l.services.orderInEachPartition()
	path := "/api/v1/views/totals?timeout=30s"
	for partition, offset := range l.services.offsets {
		path += fmt.Sprintf("&after=%s:%d:%d", l.script.ordersTopic, partition, offset)
	}
	var reply struct{ Rows []columns }
	must(l.t, json.Unmarshal(l.job.get(l.instanceOf(o), path), &reply))
	got := map[key]row{}
	for _, c := range reply.Rows {
		got[c.result().key] = c.result().row
	}

	l.settle()
	want := maps.Clone(l.outputs["totals"].rows)
	maps.DeleteFunc(want, func(_ key, r row) bool { return r == absent })
	if !maps.Equal(got, want) {
		l.t.Fatalf("the view has the rows %v, want %v", got, want)
	}
}
