package sql

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// dialectRow is a record of one of the tables of a dialectCase.
type dialectRow struct {
	table string
	k, n  int
	at    time.Time
}

// dialectInput returns about an hour of rows around midnight in Berlin. None is late, and no two
// with a watermark have the same time.
func dialectInput(seed uint64) (rows []dialectRow) {
	random := rand.New(rand.NewPCG(seed, 52))
	now := time.Date(2026, 3, 28, 22, 30, 0, 0, time.UTC)
	tables := []string{"rates", "fees", "rates", "a", "a", "a", "a", "b", "b", "b"}
	for i := range 30 {
		now = now.Add(time.Duration(1+random.IntN(3)) * time.Minute)
		if i >= len(tables) {
			i = random.IntN(len(tables))
		}
		rows = append(rows, dialectRow{tables[i], random.IntN(3), random.IntN(9), now})
		if tables[i] == "fees" {
			rows = append(rows, dialectRow{"prices", len(rows) % 3, len(rows) % 9, now})
		}
	}
	return rows
}

func (c dialectCase) value(r dialectRow) string {
	at := r.at.Format(time.DateTime)
	if strings.Contains(c.timeType, "LTZ") {
		at += "Z"
	}
	return fmt.Sprintf(`{"k":%d,"n":%d,"ts":%q}`, r.k, r.n, at)
}

// run returns the sorted values in the sink. With random, the job crashes and has several subtasks.
func (c dialectCase) run(t *testing.T, graph *topology.Graph, input []dialectRow, random *rand.Rand) []string {
	o := offline.Options{Graph: graph, Start: input[len(input)-1].at, Groups: 4, Random: random}
	if random != nil {
		o.Subtasks, o.Unaligned = 1+random.IntN(2), random.IntN(2) == 0
	}
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	topics, _ := graph.Topics()
	for _, r := range input {
		if !slices.Contains(topics, r.table) {
			continue
		}

		key := fmt.Appendf(nil, `{"k":%d}`, r.k)
		_, err := job.Append(r.table, record.Record{Key: key, Value: []byte(c.value(r)), Timestamp: r.at.UnixMilli()})
		must(t, err)
		if random != nil {
			disturb(t, job, random)
		}
	}
	job.End()
	must(t, job.Commit(t.Context()))

	if c.sinkKey != "" { // any of the rows with one key may win
		return slices.Sorted(maps.Keys(compactedTopic(job, "results")))
	}

	var values []string
	for _, r := range job.Output("results") {
		values = append(values, string(r.Value))
	}
	slices.Sort(values)
	return values
}

// An outer join can give a null time. For OVER and patterns, that is a record error.
var (
	outerJoin   = regexp.MustCompile(`(LEFT|RIGHT|FULL) JOIN`)
	sortsByTime = regexp.MustCompile(`ORDER BY ts`)
	sourceTopic = regexp.MustCompile(`'topic' = '(a|b|rates|fees)'`)
)

func TestCrashesChangeNoResultOfTheDialect(t *testing.T) {
	first, end := seedRange(t, 20)
	for seed := first; seed < end; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newDialectCase(seed)
			c.ttl = cmp.Or(c.ttl, "0")
			if c.sinkKey != "" && seed%4 > 0 { // only keys are compared, so most keys have the whole row
				c.sinkKey = "k, n, ts"
			}

			script := writesNulls + c.onKafka(intoResults)
			if outerJoin.MatchString(script) && sortsByTime.MatchString(script) {
				script = sourceTopic.ReplaceAllString(script, "$0, 'weir.on_error' = 'drop'")
			}

			parsed, err := config.Parse("job.sql", []byte(script), nil)
			if err != nil {
				t.Skip("TestWeirAcceptsWhatFlinkAccepts counts the refusals: ", err)
			}

			input := dialectInput(seed)
			want := c.run(t, parsed.Graph, input, nil)
			got := c.run(t, parsed.Graph, input, rand.New(rand.NewPCG(seed, 53)))
			if c.hasOneResult() && !slices.Equal(got, want) {
				t.Errorf("%s\nwith crashes: %v\nwithout: %v", c.script(intoResults), got, want)
			}
		})
	}
}

// hasOneResult reports whether the order of arrival does not matter. It does once rows expire.
func (c dialectCase) hasOneResult() bool { return !c.arbitrary && c.ttl != shortTTL }
