package assign

import "slices"

// writers counts which members write to which brokers, so that assignment.gather can keep the
// number of writers of each broker low.
type writers struct {
	// brokers lists the distinct broker indexes of each subtask. all is the total number of
	// brokers.
	brokers [][]int
	all     int
	// subtasks is, at member*all + broker, the number of a member's subtasks that write to a broker.
	subtasks []int
	// pairs counts the non-zero entries of subtasks. together is the sum of the squares of all
	// entries.
	pairs, together int
	// most exceeds any possible value of together. cost weights pairs by it, so that together only
	// breaks ties.
	most int
}

// newWriters numbers the brokers, and returns the counts of an assignment without any subtasks.
func newWriters(in Input, members int) writers {
	w := writers{brokers: make([][]int, in.Subtasks)}
	number, all := map[string]int{}, 0
	for subtask, brokers := range in.Brokers[:min(len(in.Brokers), in.Subtasks)] {
		for _, b := range brokers {
			if _, known := number[b]; !known {
				number[b] = len(number)
			}
			if !slices.Contains(w.brokers[subtask], number[b]) {
				w.brokers[subtask] = append(w.brokers[subtask], number[b])
				all++
			}
		}
	}
	w.all, w.most = len(number), all*all+1
	w.subtasks = make([]int, members*w.all)
	return w
}

// count adds a subtask to a member if change is +1, and takes it away if change is -1.
func (w *writers) count(subtask, member, change int) {
	for _, b := range w.brokers[subtask] {
		n := &w.subtasks[member*w.all+b]
		w.together -= *n * *n
		if *n == 0 {
			w.pairs++
		}
		*n += change
		if *n == 0 {
			w.pairs--
		}
		w.together += *n * *n
	}
}

// cost ranks assignments by their number of member-broker pairs, and lower is better. Ties favor
// the one that concentrates a broker's subtasks on fewer members. Removing a pair may take several
// swaps, and without this the search would reject the first of them as no improvement.
func (w *writers) cost() int { return w.pairs*w.most - w.together }
