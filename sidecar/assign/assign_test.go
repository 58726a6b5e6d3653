package assign

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// before turns a result into the input of the next assignment.
func before(subtasks int, result map[string][]int) []string {
	of := make([]string, subtasks)
	for m, list := range result {
		for _, s := range list {
			of[s] = m
		}
	}
	return of
}

func TestALossMovesOnlyTheLostShare(t *testing.T) {
	all := Assign(Input{Subtasks: 6, Members: []string{"c", "a", "b"}})
	if want := map[string][]int{"a": {0, 3}, "b": {1, 4}, "c": {2, 5}}; !reflect.DeepEqual(all, want) {
		t.Fatalf("at first: %v, want %v", all, want)
	}
	left := Assign(Input{Subtasks: 6, Members: []string{"a", "c"}, Before: before(6, all)})
	if want := map[string][]int{"a": {0, 1, 3}, "c": {2, 4, 5}}; !reflect.DeepEqual(left, want) {
		t.Errorf("without b: %v, want %v", left, want)
	}
	again := Assign(Input{Subtasks: 6, Members: []string{"a", "b", "c"}, Before: before(6, left)})
	if want := map[string][]int{"a": {0, 1}, "b": {3, 5}, "c": {2, 4}}; !reflect.DeepEqual(again, want) {
		t.Errorf("with b again: %v, want %v", again, want)
	}
}

func TestFewMembersWriteToABroker(t *testing.T) {
	in := Input{Subtasks: 4, Members: []string{"a", "b"}, Brokers: [][]string{{"k1"}, {"k1"}, {"k2"}, {"k2"}}}
	got := Assign(in)
	if !reflect.DeepEqual(got["a"], []int{0, 1}) && !reflect.DeepEqual(got["a"], []int{2, 3}) {
		t.Errorf("%v: both members write to both brokers", got)
	}
	in.Before = []string{"a", "b", "a", "b"}
	if got := Assign(in); !reflect.DeepEqual(got["a"], []int{0, 2}) {
		t.Errorf("%v: subtasks have moved for the sake of brokers only", got)
	}
}

func TestEveryAssignmentIsBalancedAndSticky(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c", "d", "e"}
		in := Input{Subtasks: rapid.IntRange(1, 20).Draw(t, "subtasks")}
		var last map[string][]int
		for step := range 4 {
			in.Members = rapid.SliceOfNDistinct(rapid.SampledFrom(names), 1, 5, rapid.ID[string]).
				Draw(t, fmt.Sprint("members", step))
			in.Brokers = nil
			for range in.Subtasks {
				in.Brokers = append(in.Brokers, rapid.SliceOfN(rapid.SampledFrom([]string{"x", "y", "z"}), 1, 1).Draw(t, "brokers"))
			}
			now := Assign(in)
			check(t, in, now)
			if without := (Input{Subtasks: in.Subtasks, Members: in.Members, Before: in.Before}); pairsOf(in,
				Assign(without)) < pairsOf(in, now) {
				t.Fatalf("%v has more pairs than %v", now, Assign(without))
			}
			if shuffled := in; last != nil {
				shuffled.Members = slices.Clone(in.Members)
				slices.Reverse(shuffled.Members)
				if again := Assign(shuffled); !reflect.DeepEqual(now, again) {
					t.Fatalf("%v and %v of the same members in another order", now, again)
				}
			}
			in.Before, last = before(in.Subtasks, now), now
		}
	})
}

// pairsOf counts the pairs of a member and a broker that it writes to.
func pairsOf(in Input, now map[string][]int) int {
	pairs := map[[2]string]bool{}
	for m, list := range now {
		for _, s := range list {
			for _, b := range in.Brokers[s] {
				pairs[[2]string{m, b}] = true
			}
		}
	}
	return len(pairs)
}

// fewest tries all assignments that are as balanced and as sticky as the one given, and returns the fewest pairs.
func fewest(in Input, than map[string][]int) int {
	best, quota := pairsOf(in, than), len(in.Members)
	of := make([]string, in.Subtasks)
	least, larger := in.Subtasks/quota, in.Subtasks%quota
	var try func(at, moved, larger int, load map[string]int)
	try = func(at, moved, larger int, load map[string]int) {
		if moved < 0 {
			return
		}
		if at == in.Subtasks {
			best = min(best, pairsOf(in, grouped(of)))
			return
		}
		for _, m := range in.Members {
			more, left := load[m] == least, moved
			if load[m] > least || more && larger == 0 {
				continue
			}
			if in.Before != nil && slices.Contains(in.Members, in.Before[at]) && in.Before[at] != m {
				left--
			}
			of[at] = m
			load[m]++
			if more {
				try(at+1, left, larger-1, load)
			} else {
				try(at+1, left, larger, load)
			}
			load[m]--
		}
	}
	try(0, moved(in, than), larger, map[string]int{})
	return best
}

func grouped(of []string) map[string][]int {
	result := map[string][]int{}
	for s, m := range of {
		result[m] = append(result[m], s)
	}
	return result
}

// moved counts the subtasks that are not where they were, though that member is still there.
func moved(in Input, now map[string][]int) (n int) {
	for m, list := range now {
		for _, s := range list {
			if in.Before != nil && slices.Contains(in.Members, in.Before[s]) && in.Before[s] != m {
				n++
			}
		}
	}
	return n
}

// TestMostOftenItIsTheFewest compares with all assignments there are. The search ends where no
// single step is better, which may be before the best of all, but seldom is.
func TestMostOftenItIsTheFewest(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names, brokers := []string{"a", "b", "c", "d"}, []string{"x", "y", "z"}
	const rounds = 1500
	exact := 0
	for range rounds {
		in := Input{Subtasks: 1 + random.IntN(8), Members: names[:1+random.IntN(4)], Before: make([]string, 8)}
		for s := range in.Subtasks {
			in.Before[s] = names[random.IntN(4)]
			in.Brokers = append(in.Brokers, []string{brokers[random.IntN(3)], brokers[random.IntN(3)]})
		}
		now := Assign(in)
		if pairsOf(in, now) == fewest(in, now) {
			exact++
		}
	}
	if exact < rounds*95/100 {
		t.Errorf("%d of %d have the fewest pairs that are possible", exact, rounds)
	}
}

// TestLeadersInTurn assigns partition leaders round-robin, as Kafka does. Each subtask writes a
// range of consecutive partitions.
func TestLeadersInTurn(t *testing.T) {
	for _, c := range []struct{ members, subtasks, each, without, with int }{
		{members: 1, subtasks: 6, each: 1, without: 3, with: 3},
		{members: 3, subtasks: 6, each: 1, without: 3, with: 3}, // as chance has it
		{members: 2, subtasks: 6, each: 1, without: 6, with: 4},
		{members: 8, subtasks: 24, each: 1, without: 24, with: 10},
		{members: 3, subtasks: 6, each: 2, without: 6, with: 6},
		{members: 2, subtasks: 6, each: 2, without: 6, with: 6},
		{members: 4, subtasks: 12, each: 2, without: 12, with: 9},
		{members: 3, subtasks: 6, each: 3, without: 9, with: 9}, // every subtask writes to every broker
	} {
		in := Input{Subtasks: c.subtasks}
		for m := range c.members {
			in.Members = append(in.Members, fmt.Sprint("weir-", m))
		}
		without := Assign(in)
		for s := range c.subtasks {
			var of []string
			for p := range c.each {
				of = append(of, fmt.Sprint("kafka-", (s*c.each+p)%3))
			}
			in.Brokers = append(in.Brokers, of)
		}
		if before, now := pairsOf(in, without), pairsOf(in, Assign(in)); before != c.without || now != c.with {
			t.Errorf("%+v: %d pairs without regard to brokers, %d with", c, before, now)
		}
	}
}

func check(t *rapid.T, in Input, now map[string][]int) {
	seen := make([]int, in.Subtasks)
	least, most := in.Subtasks, 0
	for m, list := range now {
		if !slices.Contains(in.Members, m) {
			t.Fatalf("%q is no member", m)
		}
		least, most = min(least, len(list)), max(most, len(list))
		for _, s := range list {
			seen[s]++
		}
	}
	if slices.Min(seen) != 1 || slices.Max(seen) != 1 {
		t.Fatalf("each subtask has one owner, not %v", seen)
	}
	if len(now) != len(in.Members) || most-least > 1 {
		t.Fatalf("from %d to %d subtasks for %d members: %v", least, most, len(now), now)
	}
	if moved, want := moved(in, now), mustMove(in, least, most); moved != want {
		t.Fatalf("%d subtasks have moved from members that are still there, %d had to: %v after %v",
			moved, want, now, in.Before)
	}
}

// mustMove counts the subtasks that previous members have beyond a balanced share. The larger
// shares go to the members that had the most.
func mustMove(in Input, least, most int) (n int) {
	had := map[string]int{}
	for _, m := range in.Before {
		if slices.Contains(in.Members, m) {
			had[m]++
		}
	}
	larger := in.Subtasks % len(in.Members)
	var counts []int
	for _, c := range had {
		counts = append(counts, c)
	}
	slices.Sort(counts)
	slices.Reverse(counts)
	for i, c := range counts {
		quota := least
		if i < larger {
			quota = most
		}
		n += max(0, c-quota)
	}
	return n
}
