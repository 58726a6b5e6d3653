//go:build integration

package chaos

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"text/template"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/tests/cloudtest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

//go:embed pipeline.yaml
var pipelineText string

const (
	partitions = 6
	viewRate   = 500 // a second
	// recovery is what a job may take from the end of a fault to its next commit: a broker's session and election, the
	// transaction's timeouts on a busy machine, and some.
	recovery = 30 * time.Second
)

// bed is a job under load, with its Kafka and its judge.
type bed struct {
	t     *testing.T
	kafka *kafkatest.ProxiedCluster
	// job is the instance under test, the first of members where there are several.
	job     *instance.Instance
	members []*member
	// program is the weir binary.
	program string
	// perUser is what the operator that counts by user is called now.
	perUser string
	random  *rand.Rand
	pipeline
	checker              *verify.Checker
	ledger               *ledger
	feeder               *verify.Feeder
	progress             atomic.Pointer[verify.Progress]
	stopFeed, stopFollow context.CancelFunc
	fed, followed        chan error
	faults               *tally
}

// pipeline fills in pipeline.yaml.
type pipeline struct {
	Job, Dir, Backend string
	Listen            string
	Brokers           []string
	// S3 is the URL of the checkpoint store's server. If it is empty, the store is a directory in
	// Dir.
	S3 string
	// KafkaStore replaces that directory by a topic.
	KafkaStore bool
	// Peers are the addresses of the instances; none for a job of one.
	Peers              []string
	Topics             verify.Topics
	TransactionTimeout time.Duration
	// DefaultTimeouts leaves out the short request timeouts that make faults quick.
	DefaultTimeouts bool
	// Watchful makes the job notice new partitions, lost files and a full disk within seconds.
	Watchful bool
	// Interval is that of the checkpoints, Rate the number of views a second.
	Interval time.Duration
	Rate     int
	// MaxBacklog is the number of waiting views above which the load slows down. 0 is no limit.
	MaxBacklog int64
	// Nodes is the number of brokers: three behind fault proxies, or one that several jobs share.
	// Where only the job has faults, one is enough: three take more than one of two cores.
	Nodes int
	// Alignment is how barriers align, aligned or unaligned.
	Alignment string
	// Certs has certificates for the instances, weir-0 and on, as weir certs init makes them; peers
	// talk in plaintext without.
	Certs string
	// Ballast is a topic with state that is only there to be restored, "" for none.
	Ballast string
	// Cache is the memory for state, "" for what it is by default.
	Cache string
	// Users is the number of keys of the larger state, Text the length of a text that is there twice for each.
	Users, Text int
	// Light leaves two of the three outputs out.
	Light bool
	// Deliver is the URL to which the totals of users are delivered, or "".
	Deliver string
	// Database is the section, such as postgres, that gets the totals of users and pages, or "".
	// DatabaseKeys has its URL and further keys in YAML.
	Database, DatabaseKeys string
	// Lake is the URL of the S3 server that gets the valid views as Parquet files, or "".
	Lake string
	// Cloud has both the checkpoints and those files, unless it is nil.
	Cloud *cloudtest.Server
}

// newBed starts a job and its load, and waits for the first commit.
func newBed(t *testing.T, seed uint64, set ...func(*pipeline)) *bed {
	b := idleBed(t, seed, set...)
	b.start(seed)
	return b
}

func (b *bed) start(seed uint64) {
	b.startFeed(seed)
	b.startJob()
	b.awaitCommit("start")
}

// idleBed starts Kafka and creates the topics. It starts neither the job nor its load.
func idleBed(t *testing.T, seed uint64, set ...func(*pipeline)) *bed {
	b := &bed{t: t, random: rand.New(rand.NewPCG(seed, 1)), faults: newTally(), perUser: "per_user"}
	b.pipeline = pipeline{
		Job: fmt.Sprintf("chaos-%08x", rand.Uint32()), Dir: t.TempDir(), Backend: "pebble", Listen: ports.Free(t),
		TransactionTimeout: time.Minute, Interval: 200 * time.Millisecond, Rate: viewRate,
		Nodes:     int(testrun.Number(t, "BROKERS", 1)),
		Alignment: cmp.Or(os.Getenv("ALIGNMENT"), "aligned"), Users: verify.DefaultWorkload().Users,
		KafkaStore: os.Getenv("STORE") == "kafka",
	}
	for _, f := range set {
		f(&b.pipeline)
	}
	// The build comes first: beside three brokers under load it gets less than one core.
	b.program = buildWeir(t)
	b.startKafka()
	b.createTopics()
	return b
}

// three gives the job a Kafka that has faults.
func three(p *pipeline) { p.Nodes = 3 }

func watchful(p *pipeline) { p.Watchful = true }

func (b *bed) startKafka() {
	if b.Nodes == 1 {
		b.kafka = &kafkatest.ProxiedCluster{Cluster: kafkatest.Start(b.t)}
		b.Brokers = b.kafka.Brokers()
		return
	}
	b.kafka = kafkatest.Proxied(b.t, kafkatest.Nodes(b.Nodes))
	b.Brokers = b.kafka.ProxyBrokers()
}

func (b *bed) createTopics() {
	topic := func(name string) string { return b.kafka.CreateTopic(b.Job+"-"+name, partitions) }
	b.Topics = verify.Topics{
		Input: topic("views"), ByUser: topic("users"), DeadLetters: topic("poison"), Ledger: b.Job + "-weir-ledger",
	}
	if !b.Light {
		b.Topics.Passed, b.Topics.ByPage = topic("valid"), topic("pages")
	}
	b.kafka.CreateExactTopic(b.Topics.Ledger, 1, "cleanup.policy=compact")
	if b.Ballast != "" {
		b.kafka.CreateExactTopic(b.Ballast, partitions)
		b.kafka.CreateExactTopic(b.Ballast+"-kept", partitions)
	}
}

// startFeed feeds and follows past the proxies: what is under test is the job.
func (b *bed) startFeed(seed uint64) {
	conf := verify.Config("chaos")
	conf.Producer.Partitioner = newFirstPartitions
	if b.Watchful {
		conf.Metadata.RefreshFrequency = time.Second
	}
	var err error
	if b.checker, err = verify.NewChecker(b.kafka.Brokers(), conf, b.Topics); err != nil {
		b.t.Fatal(err)
	}
	if b.Alignment == "unaligned" {
		b.checker.Unaligned()
	}
	if b.feeder, err = verify.NewFeeder(b.kafka.Brokers(), conf, b.Topics.Input); err != nil {
		b.t.Fatal(err)
	}
	b.progress.Store(&verify.Progress{})
	b.checker.OnPoll = func(p verify.Progress) { b.progress.Store(&p) }
	b.feeder.Backlogged = b.backlogged
	load := verify.DefaultWorkload()
	load.Seed, load.Poison, load.Users, load.Text = seed, 0.002, b.Users, b.Text
	var feeding, following context.Context
	feeding, b.stopFeed = context.WithCancel(context.Background())
	following, b.stopFollow = context.WithCancel(context.Background())
	b.fed, b.followed = make(chan error, 1), make(chan error, 1)
	go func() { b.fed <- b.feeder.Feed(feeding, verify.NewGenerator(load), b.Rate, 0) }()
	go func() { b.followed <- b.checker.Follow(following) }()
	b.t.Cleanup(func() { b.stopFeed(); b.stopFollow() })
	b.ledger = b.followLedger()
}

// backlogged reports whether more than MaxBacklog views await the job or the checker.
func (b *bed) backlogged() bool {
	const effectsPerView = 3
	p := b.progress.Load()
	return b.MaxBacklog > 0 && b.feeder.Sent.Load()-p.Input+p.Outstanding/effectsPerView > b.MaxBacklog
}

func (b *bed) startJob() {
	b.prepareJob()
	for _, m := range b.members {
		b.must(m.Start())
	}
}

// prepareJob prepares the instances without starting them.
func (b *bed) prepareJob() {
	file := b.writePipeline()
	for i := range max(1, len(b.Peers)) {
		b.members = append(b.members, b.newMember(i, b.program, file))
	}
	b.job = b.members[0].Instance
}

// writePipeline writes the pipeline file of the job as it is to be from the next start on.
func (b *bed) writePipeline() (file string) {
	b.t.Helper()
	file = filepath.Join(b.Dir, "pipeline.yaml")
	b.must(os.WriteFile(file, []byte(b.text()), 0o600))
	return file
}

// text is the content of the pipeline file.
func (b *bed) text() string {
	b.t.Helper()
	var text strings.Builder
	b.must(template.Must(template.New("pipeline").Parse(pipelineText)).Execute(&text, b.pipeline))
	return text.String()
}

// newMember prepares an instance of the job.
func (b *bed) newMember(i int, program, file string) *member {
	m := &member{id: fmt.Sprintf("weir-%d", i), http: b.Listen}
	var env []string
	if len(b.Peers) > 0 {
		m.http = ports.Free(b.t)
		env = []string{
			"WEIR__CLUSTER__ID=" + m.id, "WEIR__CLUSTER__LISTEN=" + b.Peers[i],
			"WEIR__CLUSTER__DIR=" + filepath.Join(b.Dir, m.id, "raft"),
			"WEIR__STATE__DIR=" + filepath.Join(b.Dir, m.id, "state"), "WEIR__HTTP__LISTEN=" + m.http,
		}
		if b.Certs != "" {
			env = append(env, "WEIR__CLUSTER__TLS__CERT="+filepath.Join(b.Certs, m.id+".crt"),
				"WEIR__CLUSTER__TLS__KEY="+filepath.Join(b.Certs, m.id+".key"),
				"WEIR__CLUSTER__TLS__CA="+filepath.Join(b.Certs, "ca.crt"))
		}
	}
	m.Instance = programs.Prepare(b.t, m.id, env, program, "run", file)
	return m
}

func (b *bed) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// kill ends the job with SIGKILL and starts it again.
func (b *bed) kill() {
	b.t.Helper()
	b.faults.jobs++
	programs.Restart(b.t, b.job)
}

func (b *bed) signal(s syscall.Signal) {
	b.t.Helper()
	b.must(b.job.Signal(s))
}

// awaitCommit waits until the job has committed a transaction whose witness it had not written when
// the call began, and returns how long that took.
func (b *bed) awaitCommit(after string) time.Duration {
	b.t.Helper()
	began, written := time.Now(), b.kafka.Offsets(b.Topics.Ledger)[0].High
	err := recoveryFrom(began).Poll(func() error {
		if end := b.ledger.end.Load(); end <= written {
			b.alive()
			return fmt.Errorf("the ledger ended at offset %d then, and is committed up to %d", written, end)
		}
		return nil
	})
	if err != nil {
		b.stuck("a commit after %s: %v; it has the offsets %+v now", after, err, b.kafka.Offsets(b.Topics.Ledger)[0])
	}
	return time.Since(began)
}

// recoveryFrom returns the wait for a job that has had a fault at a time. It polls often, because the
// tests measure how long it takes.
func recoveryFrom(fault time.Time) programs.Wait {
	return programs.Wait{Patience: max(time.Until(fault.Add(recovery)), time.Nanosecond), Interval: 5 * time.Millisecond}
}

// stuck fails the test with the stacks of the job's goroutines, which go to its log.
func (b *bed) stuck(format string, args ...any) {
	b.t.Helper()
	for _, p := range b.kafka.Proxies {
		for _, r := range p.Unanswered(time.Second) {
			b.t.Logf("unanswered: %s", r)
		}
	}
	for _, m := range b.members {
		if m.Exited() != nil {
			b.must(m.Signal(syscall.SIGCONT))
			b.must(m.Signal(syscall.SIGQUIT))
			b.t.Log(m.Ended(<-m.Exited()))
		}
	}
	b.t.Fatalf(format, args...)
}

// ready waits until the job has begun to work.
func (b *bed) ready() {
	b.t.Helper()
	b.kafka.Until("job that is ready", func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.Listen+"/readyz", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
}

// alive fails the test where the job or the check has ended by itself.
func (b *bed) alive() {
	b.t.Helper()
	for _, m := range b.members {
		programs.WantRunning(b.t, m.Instance)
	}
	select {
	case err := <-b.followed:
		b.t.Fatalf("the check ended: %v", err)
	case err := <-b.fed:
		b.t.Fatalf("the load ended: %v", err)
	default:
	}
}

// wait lets time pass. Here that is no waiting for a result: when a fault comes, and how long it
// lasts, is what is tried.
func (b *bed) wait(d time.Duration) { <-time.After(d) }

// between is a random time.
func (b *bed) between(low, high time.Duration) time.Duration {
	return low + time.Duration(b.random.Int64N(int64(high-low)))
}

// judge ends the load, waits for the last effect, and fails the test unless every record had its
// effect exactly once. Then the job must end by itself with no transaction open.
func (b *bed) judge() {
	b.t.Helper()
	b.stopFeed()
	if err := <-b.fed; err != nil {
		b.t.Fatalf("load: %v", err)
	}
	b.stopFollow()
	if err := <-b.followed; err != nil {
		b.t.Fatalf("check: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*recovery)
	defer cancel()
	verdict, err := b.checker.Drain(ctx)
	b.t.Logf("%v\n%v", verdict, b.faults)
	if err != nil || !verdict.OK() {
		b.t.Errorf("after these faults: %v", err)
	}
	if len(b.members) > 1 {
		b.with(jobstatus.RoleCoordinator) // one that is asked to stop before it has begun ends at once, with status 4
	}
	for _, m := range b.members {
		if err := m.Stop(recovery); err != nil { // which includes any exit status but 0
			b.t.Error(m.id, err)
		}
	}
	b.awaitNoneOpen()
	b.judgeState()
	b.must(b.checker.Close())
}

// settling is how long markers may take after a transaction has ended, far less than its timeout.
const settling = 15 * time.Second

// awaitNoneOpen waits until no transaction holds readers of the outputs back.
func (b *bed) awaitNoneOpen() {
	b.t.Helper()
	if err := (programs.Wait{Patience: settling}).Poll(b.noneOpen); err != nil {
		b.t.Errorf("a transaction is left open: %v", err)
	}
}

// noneOpen returns an error that names a partition with an open transaction, if there is one.
func (b *bed) noneOpen() error {
	for _, topic := range b.outputs() {
		for p, o := range b.kafka.Offsets(topic) {
			if o.LastStable != o.High {
				return fmt.Errorf("%s-%d is stable up to %d of %d", topic, p, o.LastStable, o.High)
			}
		}
	}
	return nil
}

// outputs are the topics that the job writes.
func (b *bed) outputs() []string {
	all := []string{b.Topics.Passed, b.Topics.ByUser, b.Topics.ByPage, b.Topics.DeadLetters, b.Topics.Ledger}
	return slices.DeleteFunc(all, func(name string) bool { return name == "" })
}
