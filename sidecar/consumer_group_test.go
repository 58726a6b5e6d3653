package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func (b *bench) groupOffsets() []kafkatest.GroupOffset {
	b.t.Helper()
	return b.e.GroupOffsets(b.settings.Group)
}

// unmarkGroup rewrites the group's offsets without metadata, as earlier versions of Weir and other
// applications write them.
func (b *bench) unmarkGroup(offsets []kafkatest.GroupOffset) []kafkatest.GroupOffset {
	b.t.Helper()
	for i := range offsets {
		offsets[i].Metadata = ""
	}
	b.e.CommitGroupOffsets(b.settings.Group, offsets...)
	return offsets
}

// wantPublished checks that the group has marked offsets at the end of the input.
func (b *bench) wantPublished() {
	b.t.Helper()
	sum, offsets := int64(0), b.groupOffsets()
	for _, o := range offsets {
		sum += o.Offset
		if o.Metadata != fmt.Sprint("weir:", o.Offset) {
			b.t.Errorf("offset without a mark: %+v", o)
		}
	}
	if sum != int64(b.produced) {
		b.t.Errorf("the group has %+v after %d records", offsets, b.produced)
	}
}

func (b *bench) awaitGroupWarning(job *sidecar.Job) {
	b.t.Helper()
	b.e.Until("a warning about the group", func(context.Context) error {
		if !strings.Contains(strings.Join(job.Status().Warnings, "\n"), "kafka.group") {
			return errors.New("there is none")
		}
		return nil
	})
}

// wantGroupLeftAlone runs the job over more records. It must warn and change no offset.
func (b *bench) wantGroupLeftAlone() {
	b.t.Helper()
	before := b.groupOffsets()
	b.produce(20)
	b.start()
	b.awaitGroupWarning(b.job)
	b.awaitCopies()
	b.stop()
	if after := b.groupOffsets(); !slices.Equal(after, before) {
		b.t.Errorf("the group's offsets changed from %+v to %+v", before, after)
	}
}

// groupCases are the histories of a consumer group. Each starts with a job that has never run.
func groupCases() map[string]func(*bench) {
	return map[string]func(*bench){
		"ForeignOffsetsSurviveRestarts": func(b *bench) {
			b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.in, Offset: 1})
			b.wantGroupLeftAlone()
			b.wantGroupLeftAlone()
		},
		"OffsetsOfAnotherTopic": func(b *bench) {
			b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.e.CreateTopic("other", 1), Offset: 1})
			b.wantGroupLeftAlone()
		},
		"AMemberThatLeavesWithoutACommit": func(b *bench) {
			leave := b.e.JoinGroup(b.settings.Group, b.in)
			b.wantGroupLeftAlone()
			leave()
			b.wantGroupLeftAlone()
		},
		"AMemberThatJoinsLater": func(b *bench) {
			b.process(20)
			b.start()
			b.running()
			leave := b.e.JoinGroup(b.settings.Group, b.in)
			b.awaitGroupWarning(b.job)
			leave()
			b.wantGroupStaysAlone()
		},
		"ACommitWhileTheJobRuns": func(b *bench) {
			b.produce(20)
			b.start()
			b.awaitCopies()
			b.e.Until("a foreign commit that the job notices", func(context.Context) error {
				// An offset commit of the job that is under way may replace this one.
				b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.in, Offset: 1})
				if strings.Join(b.job.Status().Warnings, "\n") == "" {
					return errors.New("no warning")
				}
				return nil
			})
			b.groupOffsets() // waits for the job's last offset commit
			b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.in, Offset: 1})
			b.wantGroupStaysAlone()
		},
		"ACommitThatKeepsWeirsMetadata": func(b *bench) {
			b.process(20)
			offsets := b.groupOffsets()
			offsets[0].Offset--
			b.e.CommitGroupOffsets(b.settings.Group, offsets...)
			b.wantGroupLeftAlone()
		},
		"ASubscriberThatHasCaughtUp": func(b *bench) {
			b.process(20)
			b.e.JoinGroup(b.settings.Group, b.in)()
			b.unmarkGroup(b.groupOffsets())
			b.wantGroupLeftAlone()
		},
		"AKnownApplicationThatHasCaughtUp": func(b *bench) {
			b.process(20)
			atEnd := b.groupOffsets()
			b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.in, Offset: 1})
			b.start()
			b.awaitGroupWarning(b.job)
			b.stop()
			b.unmarkGroup(atEnd)
			b.wantGroupLeftAlone()
		},
		"UnmarkedOffsetsOfTheJobAreAdopted": func(b *bench) {
			b.process(20)
			b.unmarkGroup(b.groupOffsets())
			b.process(20)
			b.wantPublished()
		},
		"ASavepointAdoptsOnlyItsOwnOffsets": func(b *bench) {
			b.process(20)
			b.savepoint("s")
			b.unmarkGroup(b.groupOffsets())
			b.settings.Restore.Savepoint = b.settings.Job + "/s"
			b.rename("-a")
			b.start()
			b.running()
			b.stop()
			b.wantPublished()
			b.rename("-b")
			b.settings.Group += "-foreign"
			b.e.CommitGroupOffsets(b.settings.Group, kafkatest.GroupOffset{Topic: b.in, Offset: 1})
			b.wantGroupLeftAlone()
		},
	}
}

// rename makes the job a new one that keeps its topics and its group.
func (b *bench) rename(suffix string) {
	b.settings.Job, b.settings.Ledger, b.settings.State.Dir =
		b.settings.Job+suffix, b.settings.Ledger+suffix, b.t.TempDir()
}

// wantGroupStaysAlone checks that the running job, which has warned, changes no offset, and that it
// changes none after a restart.
func (b *bench) wantGroupStaysAlone() {
	b.t.Helper()
	before := b.groupOffsets()
	b.produce(20)
	b.awaitCopies()
	b.stop()
	if after := b.groupOffsets(); !slices.Equal(after, before) {
		b.t.Errorf("the group's offsets changed from %+v to %+v", before, after)
	}
	b.wantGroupLeftAlone()
}

func acceptConsumerGroups(t *testing.T, e *kafkatest.Endpoint) {
	for name, run := range groupCases() {
		for guarantee, transactions := range map[string]int{"ExactlyOnce": 2, "AtLeastOnce": 0} {
			t.Run(name+"/"+guarantee, func(t *testing.T) {
				b := newBench(t, e, statestore.Memory)
				b.settings.Checkpoint.Transactions = transactions
				run(b)
			})
		}
	}
}

func TestConsumerGroupsOnFake(t *testing.T) {
	testrun.Slow(t)
	t.Parallel()
	acceptConsumerGroups(t, kafkatest.Fake(t).Endpoint)
}

// TestLaggingUnmarkedOffsetsAreAdopted covers a group that is further behind than the oldest
// retained checkpoint, as after a kill of a job with a short interval.
func TestLaggingUnmarkedOffsetsAreAdopted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.process(20)
		lagging := b.groupOffsets()
		for range b.settings.Checkpoint.Keep + 2 {
			b.process(20)
		}
		b.unmarkGroup(lagging)
		b.process(20)
		b.wantPublished()
	})
}

// TestTheNextCoordinatorJudgesTheGroupAlike fails over once with an own and once with a foreign group.
func TestTheNextCoordinatorJudgesTheGroupAlike(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		g.produce(20)
		g.startAll()
		g.awaitCopies()
		first := g.role(jobstatus.RoleCoordinator)
		first.crash()
		g.produce(20)
		g.e.Until("offsets from the next coordinator", func(context.Context) error {
			sum := 0
			for _, o := range g.groupOffsets() {
				sum += int(o.Offset)
			}
			if sum != g.produced {
				return fmt.Errorf("they add up to %d", sum)
			}
			return nil
		})
		first.start()

		leave := g.e.JoinGroup(g.settings.Group, g.in)
		second := g.role(jobstatus.RoleCoordinator)
		g.awaitGroupWarning(second.job)
		leave()
		before := g.groupOffsets()
		second.stop()
		g.produce(20)
		g.awaitCopies()
		g.awaitGroupWarning(g.role(jobstatus.RoleCoordinator).job)
		if after := g.groupOffsets(); !slices.Equal(after, before) {
			t.Errorf("the group's offsets changed from %+v to %+v", before, after)
		}
	})
}
