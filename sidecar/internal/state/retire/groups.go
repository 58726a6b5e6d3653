package retire

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// This file adds the job's consumer groups to the list of things to remove. A group stays if
// another job or application may use it.

// addGroups adds the consumer group in which the job publishes its offsets, and the group through
// which ephemeral instances find each other.
func (p *Plan) addGroups(ctx context.Context) error {
	if err := p.addOffsetGroup(ctx); errors.Is(err, kafka.ErrGroupDenied) {
		p.addGroup(p.settings.Group, "this user lacks the Describe ACL on it")
	} else if err != nil {
		return err
	}

	c := p.settings.Cluster
	if c == nil || !c.Ephemeral {
		return nil
	}
	members, err := p.client.Cluster.Group(ctx, c.Group, nil)
	// The instances use this group only to find each other, so any offsets in it are somebody
	// else's. Joined is false if the group has never had a member.
	if len(members.Topics) > 0 {
		p.addGroup(c.Group, keptGroup)
	} else if members.Joined {
		p.addGroup(c.Group, "")
	}
	return err
}

const keptGroup = "another job or application may use it"

// addOffsetGroup adds the consumer group in which the job publishes its offsets. The group is
// removed only if Weir has committed those offsets. A group that is not named after the job may
// have been taken over by another job, so its offsets must also still equal those of the last
// checkpoint.
func (p *Plan) addOffsetGroup(ctx context.Context) error {
	own := map[kafka.TopicPartition]int64{}
	if p.last != nil {
		// The group has only the offsets in the job's own Kafka cluster, which Local selects.
		for _, at := range inputs.Local(p.last.Positions) {
			own[kafka.TopicPartition{Topic: at.Topic, Partition: at.Partition}] = at.Offset
		}
	}

	name := p.settings.Group
	group, err := p.client.Cluster.Group(ctx, name, slices.Collect(maps.Keys(own)))
	// A group that has no offsets and has never had a member leaves nothing to remove.
	if err != nil || len(group.Topics) == 0 && !group.Joined {
		return err
	}
	weirs, err := p.txns.GroupIsWeirs(ctx)
	if err != nil {
		return err
	}

	// The job has committed offsets, so it must have checkpoints. If the configured store has none,
	// the settings are probably not those with which the job runs.
	if own := p.stores[0]; weirs && name == p.Job && len(own.refs) == 0 {
		return refuse("group %s has offsets of the job, but %s has no checkpoint, so the job may run elsewhere; "+
			"correct checkpoint.store, or delete the group by hand if the checkpoints are lost", name, own.location)
	}

	// A group that is not named after the job may have passed to a successor. That shows in offsets
	// for other topics, or in offsets that differ from those of the last checkpoint.
	onlyInputs := !slices.ContainsFunc(group.Topics, func(topic string) bool { return !p.isInput(topic) })
	unchanged := len(own) > 0 && onlyInputs && maps.Equal(own, group.Offsets)
	// Pending means that an open transaction has offsets for the group, so somebody still uses it.
	if weirs && !group.Pending && (name == p.Job || unchanged) {
		p.addGroup(name, "")
	} else {
		p.addGroup(name, keptGroup)
	}
	return nil
}

func (p *Plan) addGroup(name, kept string) {
	p.Items = append(p.Items, Item{
		Kind: "consumer group", Name: name, Kept: kept,
		check: func(ctx context.Context) error {
			rights, err := p.remover.GroupRights(ctx, name)
			if err == nil && !rights.Has(kafka.Delete) {
				return errNoDelete
			}
			return err
		},
		remove: func(ctx context.Context) error { return p.remover.DeleteGroup(ctx, name) },
	})
}
