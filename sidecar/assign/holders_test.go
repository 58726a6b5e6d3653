package assign

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// downloads counts the subtasks whose owner lacks their files. It is math.MaxInt without balance.
func downloads(in Input, owners []string) (n int) {
	load := make([]int, len(in.Members))
	for subtask, owner := range owners {
		load[slices.Index(in.Members, owner)]++
		if in.Before[subtask] != owner && !slices.Contains(in.Holdings[owner].Current, subtask) {
			n++
		}
	}
	if slices.Max(load)-slices.Min(load) > 1 {
		return math.MaxInt
	}
	return n
}

// fewestDownloads tries all assignments that begin with owners.
func fewestDownloads(in Input, owners []string) int {
	if len(owners) == in.Subtasks {
		return downloads(in, owners)
	}

	fewest := math.MaxInt
	for _, m := range in.Members {
		fewest = min(fewest, fewestDownloads(in, append(owners, m)))
	}
	return fewest
}

func TestNoBalancedAssignmentDownloadsLess(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{"a", "b", "c", "d", "gone"}
	pick := func() string { return names[random.IntN(len(names))] }

	for range 500 {
		in := Input{Subtasks: 1 + random.IntN(6), Members: names[:1+random.IntN(4)], Holdings: map[string]Holding{}}
		for subtask := range in.Subtasks {
			in.Before = append(in.Before, pick())
			in.Brokers = append(in.Brokers, []string{pick()})
			holder := pick()
			in.Holdings[holder] = Holding{Current: append(in.Holdings[holder].Current, subtask)}
		}

		owners := before(in.Subtasks, Assign(in))
		if got, want := downloads(in, owners), fewestDownloads(in, nil); got != want {
			t.Fatalf("%v takes %d downloads, want %d, for %+v", owners, got, want, in)
		}
	}
}

func TestAnInstanceThatReturnsWithItsDiskGetsItsSubtasksBack(t *testing.T) {
	given := Assign(Input{
		Subtasks: 6, Members: []string{"a", "b", "c"}, Before: []string{"b", "c", "b", "b", "c", "c"},
		Holdings: map[string]Holding{"a": {Partial: []int{0, 1}}},
	})
	if !slices.Equal(given["a"], []int{0, 1}) {
		t.Errorf("got %v", given)
	}
}
