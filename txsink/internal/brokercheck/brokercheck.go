// Package brokercheck checks that a Kafka cluster fits a job before the job reads or writes, and
// creates the job's ledger topic.
//
// The ledger is the compacted topic in which each transaction of the job has its commit record, the
// witness (package txsink). A broker verifies transactional writes (KIP-890) if it rejects a write
// that arrives after its transaction has ended.
package brokercheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// Options say what a job is going to use.
type Options struct {
	Inputs, Outputs []string
	// ReadBack are the Outputs that the job also reads.
	ReadBack []string
	// Ledger is the topic of the commit records. Check creates it if it is missing.
	Ledger             string
	TransactionTimeout time.Duration
	// Transactional is true if results are written in transactions; otherwise there is no ledger.
	Transactional bool
	// AllowUnverified turns the refusal of brokers that do not verify transactional writes
	// (KIP-890) into a warning.
	AllowUnverified bool
}

// Check verifies, before anything is read or written, that the cluster fits the job: topics,
// leaders, ACLs, the ledger, and the brokers' settings that transactions depend on.
//
// err joins all problems, each as one line with its remedy. It is an *UnreadyError if they all may
// be transient. warnings name the risks of losing results in a failure. A setting that a broker
// does not report is not an error.
func Check(ctx context.Context, cluster *kafka.Cluster, o Options) (warnings []string, err error) {
	p := &checker{cluster: cluster, opts: o}
	if o.Transactional && !p.checkBrokers(ctx) {
		p.opts.Transactional = false // a cluster that is refused gets no ledger
	}
	if p.opts.Transactional {
		p.createLedger(ctx)
	}
	p.checkTopics(ctx)
	if p.opts.Transactional {
		p.checkLedger(ctx)
	}
	p.checkReplication(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	err = errors.Join(p.faults...)
	if err != nil && p.lasting == 0 {
		err = &UnreadyError{err}
	}
	return p.warnings, err
}

// UnreadyError means that all problems found may be transient: brokers did not respond, topics did
// not exist yet, or partitions had no leader.
type UnreadyError struct{ Faults error }

// Error returns the text of e.Faults.
func (e *UnreadyError) Error() string { return e.Faults.Error() }

// Unwrap returns e.Faults.
func (e *UnreadyError) Unwrap() error { return e.Faults }

// checker gathers what Check finds.
type checker struct {
	cluster  *kafka.Cluster
	opts     Options
	warnings []string
	faults   []error
	// lasting counts the errors in faults that waiting cannot fix.
	lasting int
	// present are the topics that exist.
	present []*kafka.Topic
	// ledgerFailed is true if the ledger's creation has reported an error.
	ledgerFailed bool
	// unverified is true if a broker was refused because it does not verify transactional writes.
	unverified bool
}

func (p *checker) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

// fault records an error that waiting cannot fix.
func (p *checker) fault(format string, args ...any) {
	p.lasting++
	p.passing(format, args...)
}

// passing records an error that may be transient.
func (p *checker) passing(format string, args ...any) {
	p.faults = append(p.faults, fmt.Errorf(format, args...))
}

// failed records a request that failed with err. The failure counts as transient if err may be.
func (p *checker) failed(err error, format string, args ...any) {
	if kafka.MayPass(err) {
		p.passing(format, args...)
	} else {
		p.fault(format, args...)
	}
}

// unusable records an error for a topic that cannot be looked up.
func (p *checker) unusable(role, name string, err error) {
	p.failed(err, "%s topic %s: %w", role, name, err)
}

// unread warns that a check could not be made, unless err is nil.
func (p *checker) unread(what string, err error) {
	if err != nil {
		p.warn("%s not checked: %v", what, err)
	}
}

// unreadSettings warns that the settings of a topic could not be checked, unless err is nil. If an
// ACL is missing, it gives one warning with the remedy, instead of the error of each topic.
func (p *checker) unreadSettings(what string, err error) {
	if errors.Is(err, kafka.ErrTopicDenied) {
		p.warn("%s not checked: %s; grant this user the DescribeConfigs ACL on the job's topics",
			what, kafka.CodeName(kafka.ErrTopicDenied))
		return
	}
	p.unread(what, err)
}

// topicWanted is a topic and what the job does with it.
type topicWanted struct {
	name, role string
	acls       []kafka.Right
}

// wanted lists the job's topics, each with its role for messages and the ACLs that the job needs.
func (p *checker) wanted() []topicWanted {
	var all []topicWanted
	for _, t := range p.opts.Inputs {
		all = append(all, topicWanted{t, "input", []kafka.Right{kafka.Read}})
	}
	for _, t := range p.opts.Outputs {
		acls := []kafka.Right{kafka.Write}
		if slices.Contains(p.opts.ReadBack, t) {
			acls = append(acls, kafka.Read)
		}
		all = append(all, topicWanted{t, "output", acls})
	}
	if p.opts.Transactional {
		all = append(all, topicWanted{p.opts.Ledger, "ledger", []kafka.Right{kafka.Read, kafka.Write}})
	}
	return all
}

// checkTopics looks for each topic, its leaders and the ACLs on it.
func (p *checker) checkTopics(ctx context.Context) {
	var names []string
	for _, w := range p.wanted() {
		names = append(names, w.name)
	}
	_ = p.cluster.Look(ctx, names...) // the loop reports the error of each topic
	granted, err := p.cluster.Rights(ctx, names...)
	p.unread("the ACLs on topics were", err)
	for _, w := range p.wanted() {
		t, err := p.cluster.Topic(ctx, w.name)
		if err != nil {
			p.topicMissing(w, err)
			continue
		}
		p.present = append(p.present, t)
		p.checkLeaders(w, t)
		// told is false if the brokers have not reported the ACLs of the topic, which is no error.
		r, told := granted[w.name]
		for _, acl := range w.acls {
			if told && !r.Has(acl) {
				p.fault("%s topic %s: the %s ACL on the topic is missing; grant it to this user", w.role, w.name, acl)
			}
		}
	}
}

// topicMissing reports why a topic cannot be used, unless createLedger has already done so.
func (p *checker) topicMissing(w topicWanted, err error) {
	if w.role != "ledger" || !p.ledgerFailed {
		p.unusable(w.role, w.name, err)
	}
}

func (p *checker) checkLeaders(w topicWanted, t *kafka.Topic) {
	var without []string
	for _, part := range t.Partitions {
		if _, _, err := p.cluster.Leader(t.Name, part.ID); err != nil {
			without = append(without, strconv.Itoa(int(part.ID)))
		}
	}
	if len(without) > 0 {
		p.passing("%s topic %s: partitions without a leader: %s; start the brokers that hold them",
			w.role, t.Name, strings.Join(without, ", "))
	}
}

// The brokers' settings that transactions depend on.
const (
	maxTimeoutSetting = "transaction.max.timeout.ms"
	// VerificationSetting switches the verification of transactional writes on (KIP-890).
	VerificationSetting = "transaction.partition.verification.enable"
	uncleanSetting      = "unclean.leader.election.enable"
	minISRSetting       = "min.insync.replicas"
)

// finding is one problem, with all brokers or topics that have it.
type finding struct {
	text string
	// fault is true for an error, and false for a warning. where names the brokers or topics.
	fault bool
	where []string
}

// findings lists the problems of all brokers or topics, in the order of discovery.
type findings []*finding

// add notes a problem of the broker or topic named by where. Problems with the same text become one
// finding.
func (f *findings) add(where string, fault bool, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for _, known := range *f {
		if known.text == text {
			known.where = append(known.where, where)
			return
		}
	}
	*f = append(*f, &finding{text, fault, []string{where}})
}

// tell records one error or warning for each finding, which names all affected brokers or topics.
func (p *checker) tell(kind string, found findings) {
	for _, f := range found {
		tell := p.warn
		if f.fault {
			tell = p.fault
		}
		plural := ""
		if len(f.where) > 1 {
			plural = "s"
		}
		tell("%s%s %s: %s", kind, plural, strings.Join(f.where, ", "), f.text)
	}
}

// transactionLog is where the brokers keep the state of transactions.
const transactionLog = "__transaction_state"

// checkReplication warns of topics in which losing one or two brokers can lose results, or the
// record that they were committed.
func (p *checker) checkReplication(ctx context.Context) {
	var topics []*kafka.Topic
	for _, t := range p.present {
		// Only the topics that the job writes count: the ledger, and the outputs, even if it also
		// reads them.
		if !slices.Contains(p.opts.Inputs, t.Name) || slices.Contains(p.opts.Outputs, t.Name) {
			topics = append(topics, t)
		}
	}
	if p.opts.Transactional {
		topics = p.addTransactionLog(ctx, topics)
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return
	}
	settings, err := p.cluster.TopicSettings(ctx, names, minISRSetting)
	p.unreadSettings(minISRSetting+" was", err)
	// A single broker on loopback cannot follow advice on replication.
	if kafka.IsDevelopment(p.cluster.Brokers()) {
		return
	}
	var found findings
	for _, t := range topics {
		checkReplicas(t, settings[t.Name], &found)
	}
	p.tell("topic", found)
}

// addTransactionLog appends transactionLog to topics, if it exists and this user may describe it.
func (p *checker) addTransactionLog(ctx context.Context, topics []*kafka.Topic) []*kafka.Topic {
	t, err := p.cluster.Topic(ctx, transactionLog)
	switch {
	case errors.Is(err, sarama.ErrUnknownTopicOrPartition): // it appears with the first transaction
		return topics
	case errors.Is(err, kafka.ErrTopicDenied):
		p.warn("the replication of %s was not checked: %s; the check needs Describe and DescribeConfigs ACLs on that topic",
			transactionLog, kafka.CodeName(kafka.ErrTopicDenied))
		return topics
	case err != nil:
		p.unread("the replication of "+transactionLog+" was", err)
		return topics
	}
	return append(topics, t)
}

// checkReplicas adds a warning if a partition of t has fewer than kafka.SafeReplicas replicas, or if its
// min.insync.replicas is below kafka.SafeInSync.
func checkReplicas(t *kafka.Topic, s kafka.Settings, found *findings) {
	fewest := kafka.SafeReplicas
	for _, part := range t.Partitions {
		fewest = min(fewest, len(part.Replicas))
	}
	var thin []string
	if fewest < kafka.SafeReplicas {
		thin = append(thin, fmt.Sprintf("replication factor %d, should be %d", fewest, kafka.SafeReplicas))
	}
	if least, err := strconv.Atoi(s[minISRSetting]); err == nil && least < kafka.SafeInSync {
		thin = append(thin, fmt.Sprintf("%s %d, should be %d", minISRSetting, least, kafka.SafeInSync))
	}
	if len(thin) > 0 {
		found.add(t.Name, false, "%s: the loss of a broker can take acknowledged records with it", strings.Join(thin, "; "))
	}
}
