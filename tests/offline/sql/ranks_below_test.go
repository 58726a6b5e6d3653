package sql

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// scores is a model of the table items, in which the ID determines the list.
type scores struct {
	job    *offline.Job
	points map[int]int
	note   string
}

const idsPerList = 100

// set deletes the row if n is negative.
func (s *scores) set(t *testing.T, id, n int) {
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	delete(s.points, id)
	if n >= 0 {
		s.points[id] = n
		r.Value = fmt.Appendf(nil, `{"k":%d,"id":%d,"n":%d,"note":"%s"}`, id/idsPerList, id, n, s.note)
	}
	_, err := s.job.Append("items", r)
	must(t, err)
}

// best returns the IDs in a list with the most points.
func (s *scores) best(list, n int) (ids []int) {
	for id := list * idsPerList; id < (list+1)*idsPerList; id++ {
		if _, found := s.points[id]; found {
			ids = append(ids, id)
		}
	}
	slices.SortStableFunc(ids, func(a, b int) int { return cmp.Compare(s.points[b], s.points[a]) })
	return ids[:min(n, len(ids))]
}

func (s *scores) wantTopThree(t *testing.T, lists int) {
	t.Helper()
	must(t, s.job.Commit(t.Context()))
	want := map[string]string{}
	for list := range lists {
		for i, id := range s.best(list, 3) {
			key := fmt.Sprintf(`{"a":%d,"b":%d`, list, i+1)
			want[key+"}"] = fmt.Sprintf(`%s,"v":"%d%s"}`, key, s.points[id], s.note)
		}
	}
	if got := compactedTopic(s.job, "best"); !maps.Equal(got, want) {
		t.Fatalf("the rows are %v, want %v", got, want)
	}
}

// Rows must move up from below a busy list: at once, after a crash, and after other lists have filled the cache.
func TestChangesBelowATopNAreNotLost(t *testing.T) {
	const lists = 2
	script := rankingTables + rankingSink("best", "SELECT k, rn, CAST(n AS STRING) || note FROM "+
		"(SELECT k, n, note, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) AS rn FROM items) "+
		"WHERE rn <= 3 AND k + rn * 0 < 2")
	for seed := range uint64(4) {
		o := rankingOptions(t, "job.sql", script, seed)
		o.Subtasks = 1
		job, err := offline.Start(o)
		must(t, err)
		random := rand.New(rand.NewPCG(seed, 9))
		s := scores{job: job, points: map[int]int{}, note: strings.Repeat("x", int(seed%2)*300)}

		for round := range 6 {
			for range 300 {
				s.set(t, random.IntN(lists*idsPerList), random.IntN(60)-5)
			}
			if round%2 == 1 {
				s.wantTopThree(t, lists)
				must(t, job.Restart(job.Options()))
			} else if seed == 0 && round == 2 {
				for list := lists; list < 3000; list++ {
					s.set(t, list*idsPerList, 1)
				}
			}

			for range 4 {
				for _, id := range s.best(random.IntN(lists), 3) {
					s.set(t, id, -1)
				}
				s.wantTopThree(t, lists)
			}
		}
	}
}
