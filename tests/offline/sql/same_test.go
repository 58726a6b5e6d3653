package sql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

const (
	sameJobName  = "SET 'pipeline.name' = 'same';\n"
	sortedByTime = "SET 'weir.event_time' = 'declared'; SET 'weir.order' = 'time';\n"
)

// The input does not end, and has no records that only advance the time.
func TestRandomTTLQueriesGiveTheSameAnswerFromAnyFeed(t *testing.T) {
	forTTLTrials(t, 20, func(random *rand.Rand) ttlTrial {
		return ttlTrial{script: newTTLScript(random, oneAmong(random, 0, 0, 1, 2, 2))}
	})
}

func TestRandomTTLQueriesOverALoadedHistory(t *testing.T) {
	testrun.Slow(t)
	forTTLTrials(t, 12, func(random *rand.Rand) ttlTrial { return ttlTrial{script: newLoadedScript(random)} })
}

// A job that sorts a finite input processes it as the reference does, so this test checks the reference.
func TestTheTTLReferenceEqualsASortedRun(t *testing.T) {
	forTTLTrials(t, 4, func(random *rand.Rand) ttlTrial {
		return ttlTrial{script: newTTLScript(random, 2), settings: sortedByTime, ends: true}
	})
}

// forTTLTrials runs a script for each seed with all feeds. WEIR_SHRINK=1 shrinks the input of a failure.
func forTTLTrials(t *testing.T, quick uint64, compose func(*rand.Rand) ttlTrial) {
	if os.Getenv("WEIR_SEED") != "" {
		quick = 1
	}
	first, shrink := testrun.Number(t, "WEIR_SEED", 0), os.Getenv("WEIR_SHRINK") != ""
	var keys keyCount
	defer func() {
		t.Logf("%d of %d keys depend on the order within a millisecond", keys.open, keys.all)
		if keys.all > 500 && keys.open > keys.all/20 {
			t.Error("too many keys were not compared")
		}
	}()

	for i := range testrun.Seeds(t, quick) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			random, loads := rand.New(rand.NewPCG(first+i, 0)), rand.New(rand.NewPCG(first+i, 1))
			trial := compose(random)
			trial.keys = &keys
			input, text := trial.script.input(), sameJobName+trial.settings+trial.script.text()
			t.Logf("WEIR_SEED=%d\n%s", first+i, text)
			trial.options = load(t, "job.sql", text)

			for _, trial.feed = range ttlFeeds {
				if trial.feed.liveThirds > 0 && trial.script.loading == alwaysLoaded {
					continue
				}
				trial.vary(random)
				written := trial.feed.written(input, trial.script.loading, loads)
				trial.expect(written)
				t.Run(trial.feed.name, func(t *testing.T) { trial.check(t, written, shrink) })
			}
		})
	}
}

// ttlTrial is a repeatable run of a script.
type ttlTrial struct {
	script   *ttlScript
	settings string
	options  offline.Options
	feed     ttlFeed
	schedule uint64
	keys     *keyCount
	// answers are those of the script for an input with these lags.
	answers [][]string
	lags    ttlLags
	// ends gives the input a final watermark.
	crashes, ends bool
}

// counted returns the input as the TTLs see it. A job that sorts by event time ignores a load.
func (trial *ttlTrial) counted(input ttlInput) ttlInput {
	if trial.settings != sortedByTime {
		return input
	}

	input = slices.Clone(input)
	for i := range input {
		input[i].loaded = 0
	}
	return input
}

// expect sets the answers for an input, unless its Kafka timestamps leave them as they are.
func (trial *ttlTrial) expect(input ttlInput) {
	if lags := trial.counted(input).lags(); trial.answers == nil || !maps.Equal(lags, trial.lags) {
		trial.answers, trial.lags = trial.script.answers(trial.counted(input)), lags
	}
}

func (trial *ttlTrial) vary(random *rand.Rand) {
	trial.schedule, trial.crashes = random.Uint64(), random.IntN(2) == 0

	o := &trial.options
	o.Start, o.Groups, o.ReadAhead = time.UnixMilli(lifeStart), 12, 4<<20
	o.Subtasks, o.Unaligned, o.Expires = 1+random.IntN(4), random.IntN(3) == 0, random.IntN(2) == 0
	o.Partitions = topology.Partitions{}
	for _, table := range trial.script.tables {
		o.Partitions[table.name] = table.partitions
	}
}

func (trial *ttlTrial) check(t *testing.T, input ttlInput, shrink bool) {
	err := trial.run(t.Context(), input, trial.answers)
	if err == nil {
		return
	}

	o := trial.options
	t.Errorf("feed %s, partitions %v, parallelism %d, unaligned %t, crashes %t: %.600s",
		trial.feed.name, o.Partitions, o.Subtasks, o.Unaligned, trial.crashes, err)
	if shrink {
		input = input.shrunk(func(rest ttlInput) bool {
			failure := trial.run(t.Context(), rest, trial.script.answers(trial.counted(rest)))
			err = cmp.Or(failure, err)
			return failure != nil
		})
		t.Logf("shrunk input:\n%v%v", input, err)
	}
}

// rows returns the result of the job.
func (trial *ttlTrial) rows(ctx context.Context, input ttlInput) ([]string, error) {
	o := trial.options
	o.Random = rand.New(rand.NewPCG(trial.schedule, 0))
	job, err := offline.Start(o)
	if err != nil {
		return nil, err
	}

	r := &ttlRun{job: job, random: rand.New(rand.NewPCG(trial.schedule, 1)), crashes: trial.crashes}
	r.do = func(action func(context.Context) error) {
		if err == nil {
			err = action(ctx)
		}
	}
	trial.feed.run(r, input)
	if trial.ends {
		r.do(job.Finish)
	} else {
		r.rest(quietLimit)
	}
	return resultValues(job, !trial.script.result.stream), err
}

// run returns an error unless the job gives the rows on which all answers agree.
func (trial *ttlTrial) run(ctx context.Context, input ttlInput, answers [][]string) error {
	got, err := trial.rows(ctx, input)
	if err != nil {
		return err
	}

	want := slices.Clone(answers[0])
	for k := range ttlKeys {
		hasKey := func(row string) bool { return strings.HasPrefix(row, fmt.Sprintf(`{"k":%d,`, k)) }
		trial.keys.all++
		if !agreeOn(answers, hasKey) {
			trial.keys.open++
			got, want = slices.DeleteFunc(got, hasKey), slices.DeleteFunc(want, hasKey)
		}
	}
	return compareRowLists(got, want)
}

func agreeOn(answers [][]string, selects func(row string) bool) bool {
	selected := func(rows []string) []string {
		return slices.DeleteFunc(slices.Clone(rows), func(row string) bool { return !selects(row) })
	}
	differs := func(rows []string) bool { return !slices.Equal(selected(rows), selected(answers[0])) }
	return !slices.ContainsFunc(answers, differs)
}

// keyCount counts the keys of all results, and those whose rows depend on the order within a millisecond.
type keyCount struct{ all, open int }

// resultValues returns the sorted values of the topic result, which is compacted if it is keyed.
func resultValues(job *offline.Job, keyed bool) (values []string) {
	if keyed {
		return slices.Sorted(maps.Values(lifeResult(job)))
	}

	for _, r := range job.Output("result") {
		values = append(values, string(r.Value))
	}
	slices.Sort(values)
	return values
}

func compareRowLists(got, want []string) error {
	var extra []string
	missing := slices.Clone(want)
	for _, row := range got {
		if i := slices.Index(missing, row); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else {
			extra = append(extra, row)
		}
	}

	if len(extra)+len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%d rows for %d\nunexpected: %v\nmissing:    %v", len(got), len(want), extra, missing)
}
