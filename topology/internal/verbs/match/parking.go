package match

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Take the pattern high+ low, and a long series of high records. Each of them starts a partial
// match, an attempt, and all those attempts accept the same further records. Only the newest, the
// proxy, then stays in the key's state entry, which each record reads and rewrites. The older ones
// are parked in parkedTable, and are not touched while the proxy advances.
//
// The cells of a parked run thus fall behind. To make up for that, the key also keeps deltas. A
// delta has the cells, such as a sum, of only those records that the proxy has taken between the
// parking of one run and the next. Its field resume tracks where, among those records, the search
// would continue after a match (the option skip). A parked run catches up by merging all later
// deltas.
//
// Two kinds of cells are special. A "first" cell holds the value of a call such as first(price). A
// final cell is one that no further record changes, such as a "first" cell that has its value.
//
// In these cases, each attempt must be advanced separately for each record:
//
//   - A condition reads a value that differs between them, such as first(high.price).
//   - They have different counts towards a bound. high{1,1000} is therefore slower than high+.
//   - An attempt can continue in several ways, as with high+? high low.
//   - The pattern computes a list or a percentile.
//   - The series lasts longer than the time limit, and each attempt that times out has a result.

const (
	// minParked is the number of attempts that must behave alike before a key starts to park.
	minParked = 8
	// parkEvery is the number of records between two checks whether a key should start to park. It
	// bounds the wasted work for a pattern that has to unpark its runs again at once.
	parkEvery = 16
)

// parked describes the parked runs of a key. Their proxy is the first run of the entry.
type parked struct {
	// The runs have the numbers from head up to but not including tail. bytes is their size.
	head, tail, bytes int64
	// tested records which cells the conditions read when the runs were parked, in the form of
	// parking.tested. The runs are known to be equal only in those cells.
	tested []byte
	// delta covers the records since the last run was parked.
	delta run
}

func (p *parked) count() int { return int(p.tail - p.head) }

// parking accesses parkedTable for the key of the current call. A value is an entry with two runs:
// the parked one, and the delta since the run before it was parked. Only save changes the table, so
// a record that fails leaves no trace.
type parking struct {
	plan *plan
	eval *evaluator
	// overflow gets the runs that do not fit.
	overflow *overflow
	skip     skip
	steps    int
	table    verb.Table
	// permitted is false if a cell is a list or a percentile, which cannot be merged cheaply. No
	// key starts to park then.
	permitted bool
	// tested has a byte for each cell, which is 1 if a condition reads the cell.
	tested []byte
	// empty has the cells of a run without records.
	empty [][]byte

	call *keyed.Call
	// storedHead is the number of the first parked run at the start of the call.
	storedHead int64
	// value, key and buf are scratch memory.
	value    entry
	key, buf []byte
}

func newParking(p *plan, eval *evaluator, o *overflow) (_ *parking, err error) {
	k := &parking{
		plan: p, eval: eval, overflow: o, skip: p.skip, steps: len(p.steps), permitted: true,
		tested: make([]byte, len(p.cells)), empty: make([][]byte, len(p.cells)),
	}
	for i, c := range p.cells {
		if c.Tested {
			k.tested[i] = 1
		}
		if f := c.column.Function; f.Collects() || f.Ranks() {
			k.permitted = false
		}
	}
	k.table, err = eval.ctx.Table(parkedTable)
	return k, err
}

// begin starts a call for the key whose entry is e. If an edit has changed which cells the
// conditions read, the parked runs may not be alike any more, so begin unparks them.
func (k *parking) begin(c *keyed.Call, e *entry) error {
	k.call, k.storedHead = c, e.parked.head
	if e.parked.count() > 0 && !bytes.Equal(e.parked.tested, k.tested) {
		return k.unpark(e)
	}
	return nil
}

func (k *parking) keyOf(number int64) []byte {
	k.key = binary.BigEndian.AppendUint64(verb.AppendKey(k.key[:0], k.call.Key, nil), uint64(number))
	return k.key
}

// read returns a parked run and the delta before it. Their cells are valid until k reads or
// writes again.
func (k *parking) read(number int64) (r, before run, err error) {
	stored, _, err := k.table.Get(k.call.Group, k.keyOf(number))
	if err != nil {
		return r, before, step.Fatal(err)
	}
	if k.value.decode(stored, k.steps, len(k.empty)) != nil || len(k.value.runs) != 2 {
		return r, before, errCorrupt
	}
	return k.value.runs[0], k.value.runs[1], nil
}

// oldest returns the first run of a key that has runs. The cells of a parked one are out of date.
func (k *parking) oldest(e *entry) (run, error) {
	if e.parked.count() == 0 {
		return e.runs[0], nil
	}
	r, _, err := k.read(e.parked.head)
	return r, err
}

// follow adds the current record to the delta. The proxy has taken that record for a variable.
func (k *parking) follow(delta, proxy *run, number int64, variable string) (err error) {
	delta.resume = k.skip.resume(delta.resume, number, variable)
	for i, r := range k.eval.cells {
		// The delta does not need these cells: k.merged copies a "first" cell from the proxy, and
		// leaves a final cell unchanged.
		if r.codec.isFirst() || r.codec.final(proxy.cells[i]) {
			continue
		}
		if delta.cells[i], err = k.eval.extend(r, delta.cells[i], variable); err != nil {
			return err
		}
	}
	return nil
}

// unpark brings the parked runs up to date, and puts them before the other runs of e. If they have
// outgrown maxKeyBytes, it discards the newest.
func (k *parking) unpark(e *entry) error {
	var newestFirst []run
	var discarded []int64
	proxy, delta, size := e.runs[0], e.parked.delta, 0
	for number := e.parked.tail - 1; number >= e.parked.head; number-- {
		r, before, err := k.read(number)
		if err != nil {
			return err
		}
		if r, err = k.merged(r, delta, proxy); err != nil {
			return err
		}
		if delta, err = k.merged(before, delta, delta); err != nil {
			return err
		}

		newestFirst, proxy = append(newestFirst, r), r
		for size += r.size(); size > maxKeyBytes; newestFirst = newestFirst[1:] {
			size -= newestFirst[0].size()
			discarded = append(discarded, newestFirst[0].first)
			newestFirst[0] = run{}
		}
	}
	for _, first := range discarded {
		if k.plan.cuts {
			k.overflow.cut++
		} else {
			k.overflow.discard(first, len(newestFirst))
		}
	}

	slices.Reverse(newestFirst)
	e.runs = slices.Insert(e.runs, 0, newestFirst...)
	e.parked.discard()
	return nil
}

func (p *parked) discard() { *p = parked{head: p.tail, tail: p.tail} }

// merged returns a copy of r as it is after the records of delta. proxy was alike to r, and has
// taken those records, so it supplies the step, the count and the "first" cells that r has not
// filled yet.
func (k *parking) merged(r, delta, proxy run) (_ run, err error) {
	cells := make([][]byte, len(r.cells))
	for i, cell := range r.cells {
		switch codec := k.eval.cells[i].codec; {
		case codec.final(cell):
			cells[i] = bytes.Clone(cell)
		case codec.isFirst():
			cells[i] = proxy.cells[i]
		default:
			if cells[i], err = codec.merged(cell, delta.cells[i]); err != nil {
				return r, err
			}
		}
	}

	r.cells, r.step, r.count = cells, proxy.step, proxy.count
	// A later record moves the point at which the search resumes. Only with to_first does a run
	// keep the point that it already has.
	if delta.resume != 0 && (r.resume == 0 || k.skip.strategy != toFirst) {
		r.resume = delta.resume
	}
	return r, nil
}

// alike reports whether two runs accept the same records, and evaluate the same arguments for them.
// They must be at the same point of the pattern, and not complete. The cells that a condition reads
// must be equal. So must the unfilled "first" cells, because k.merged copies those from the proxy.
// A cell must be final in both runs or in neither, because the argument of a final cell is not
// evaluated.
func (k *parking) alike(a, b *run) bool {
	if a.step == complete || a.step != b.step || a.count != b.count {
		return false
	}
	for i, r := range k.eval.cells {
		x, y := a.cells[i], b.cells[i]
		mustEqual := r.Tested || r.codec.isFirst() && !r.codec.final(x)
		if r.codec.final(x) != r.codec.final(y) || mustEqual && !bytes.Equal(x, y) {
			return false
		}
	}
	return true
}

// parkable returns the number of leading runs for which the run after them can be the proxy.
// Each of them, and the proxy, is the only run of its attempt.
func (k *parking) parkable(runs []run) (n int) {
	endsAttempt := func(i int) bool { return i+1 == len(runs) || runs[i].first != runs[i+1].first }
	for n+1 < len(runs) && endsAttempt(n) && endsAttempt(n+1) && k.alike(&runs[n], &runs[n+1]) {
		n++
	}
	return n
}

// save deletes the runs that are no longer parked, and parks the leading runs of e that are alike.
func (k *parking) save(e *entry, tookRecord bool) error {
	for number := k.storedHead; number < e.parked.head; number++ {
		if err := k.table.Delete(k.call.Group, k.keyOf(number)); err != nil {
			return err
		}
	}

	if e.parked.count() == 0 {
		// A key without parked runs tries to start only with every parkEvery-th record that it
		// takes, and only if enough of its runs are alike.
		if !k.permitted || !tookRecord || e.taken%parkEvery != 0 || k.parkable(e.runs) < minParked {
			return nil
		}
		e.parked = parked{tested: k.tested, delta: run{cells: k.empty}}
	}

	p, n := &e.parked, k.parkable(e.runs)
	for _, r := range e.runs[:n] {
		value := entry{runs: []run{r, p.delta}}
		k.buf = value.appendTo(k.buf[:0])
		if err := k.table.Put(k.call.Group, k.keyOf(p.tail), k.buf); err != nil {
			return err
		}
		p.tail++
		p.bytes += int64(r.size())
		p.delta = run{cells: k.empty}
	}
	e.runs = slices.Delete(e.runs, 0, n)
	return nil
}
