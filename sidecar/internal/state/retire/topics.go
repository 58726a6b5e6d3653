package retire

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/topology"
)

// This file adds the topics that Weir itself has made for a job to the list of things to remove:
// the ledger, and the copies of finite inputs. It also finds out which topics other jobs read.

var errNoDelete = errors.New("grant this user the Delete ACL on it")

// topic returns nil for a topic that does not exist.
func (p *Plan) topic(ctx context.Context, name string) (*kafka.Topic, error) {
	exists, err := p.client.Cluster.Exists(ctx, name)
	if err != nil || !exists {
		return nil, err
	}
	return p.client.Cluster.Topic(ctx, name)
}

func (p *Plan) addTopic(kind, name, kept string) {
	p.Items = append(p.Items, Item{
		Kind: kind, Name: name, Kept: kept,
		check: func(ctx context.Context) error {
			rights, err := p.client.Cluster.Rights(ctx, name)
			if err == nil && !rights[name].Has(kafka.Delete) {
				return errNoDelete
			}
			return err
		},
		remove: func(ctx context.Context) error { return p.deleteTopic(ctx, name) },
	})
}

// deleteTopic deletes a topic, and waits until it is gone. Kafka deletes asynchronously, so the next
// weir command could otherwise still find the topic, and wait for a partition leader that it lacks.
func (p *Plan) deleteTopic(ctx context.Context, name string) error {
	topic, err := p.topic(ctx, name)
	if topic == nil {
		return err
	}
	if err := p.remover.DeleteTopic(ctx, name); err != nil {
		return err
	}
	return p.client.Cluster.AwaitDeletion(ctx, topic)
}

// findReaders fills p.readers. It recognizes another job by a topic with the default name of a
// ledger, and takes the topics that the job reads from the consumer group of the same name. It
// misses a job that has configured other names.
func (p *Plan) findReaders(ctx context.Context) error {
	topics, err := p.client.Cluster.TopicNames(ctx)
	if err != nil {
		return err
	}

	p.readers = map[string]string{}
	for _, ledger := range topics {
		job, isLedger := strings.CutSuffix(ledger, config.UsualLedger(""))
		if !isLedger || job == p.Job || job == "" {
			continue
		}
		group, err := p.client.Cluster.Group(ctx, job, nil)
		if errors.Is(err, kafka.ErrGroupDenied) {
			p.settings.Logger.Warn("cannot tell which topics another job reads; that needs the Describe ACL on its group",
				"job", job)
		} else if err != nil {
			return err
		}
		for _, topic := range group.Topics {
			p.readers[topic] = job
		}
	}
	return nil
}

func (p *Plan) isInput(topic string) bool {
	return slices.ContainsFunc(p.settings.Graph.Sources, func(s topology.SourceNode) bool { return s.Reads(topic) })
}

// addFills adds the topics to which Weir has copied finite inputs, such as files; see package
// filling. It finds them by their default names, so it includes those of earlier pipelines.
func (p *Plan) addFills(ctx context.Context) error {
	topics, err := p.client.Cluster.TopicNames(ctx)
	slices.Sort(topics)
	own := regexp.MustCompile("^" + regexp.QuoteMeta(p.Job) + "-weir-fill-[0-9a-f]{12}$")
	saved := slices.ContainsFunc(p.stores, func(s *store) bool { return len(s.savepoints) > 0 })
	for _, name := range topics {
		kept := ""
		switch {
		case !own.MatchString(name):
			continue
		case p.readers[name] != "":
			kept = "job " + p.readers[name] + " reads it"
		case saved && !p.options.Savepoints:
			kept = "the savepoints need it"
		}
		p.addTopic("copy topic", name, kept)
	}
	return err
}

var errOtherRecords = errors.New("it has records of another job or application")

// addLedger adds the ledger topic. kafka.ledger may name any topic, so addLedger reads all of it.
// The topic stays if the key of a record does not begin with the job's name, or if it is empty and
// does not have the default name. Before a ledger is listed for removal, checkStore confirms that it
// belongs to the configured checkpoint store. If it does not, the command fails.
func (p *Plan) addLedger(ctx context.Context) error {
	name := p.settings.Ledger
	if hasLedger, err := p.hasLedger(ctx); err != nil || !hasLedger {
		return err
	}
	topic, err := p.client.Describe(ctx, name)
	if err != nil {
		return err
	}

	own := name == config.UsualLedger(p.Job)
	err = p.client.Each(ctx, topic, topic.Spans, func(r *scan.Record) error {
		job, _, _ := strings.Cut(string(r.Key), "/")
		if job != p.Job {
			return errOtherRecords
		}
		own = true
		return nil
	})

	kept := ""
	switch {
	case errors.Is(err, errOtherRecords):
		kept = errOtherRecords.Error()
	case err != nil:
		return fmt.Errorf("read ledger %s: %w", name, err)
	case !own:
		kept = "it has no record of this job"
	default:
		if err := p.checkStore(ctx); err != nil {
			return err
		}
	}
	p.addTopic("ledger topic", name, kept)
	return nil
}
