package verify

import (
	"encoding/json"
	"slices"
	"sort"
)

// Branch is a kind of output topic.
type Branch uint8

const (
	// Passed holds the valid views as they are, by user.
	Passed Branch = iota
	// ByUser holds a Total for each valid view, keyed by user.
	ByUser
	// ByPage holds a Total for each valid view, keyed by page: the views of many users, and input partitions, meet there.
	ByPage
	// DeadLetters holds the input records that are not views (poison records), unchanged.
	DeadLetters
	// Ledger holds one record for each transaction.
	Ledger
	branches
)

// String names the branch as the verdict's examples do.
func (b Branch) String() string {
	return [...]string{"passed", "by user", "by page", "dead letters", "ledger"}[b]
}

// Txn identifies a transaction by its producer identity, which is never used twice.
type Txn struct {
	ProducerID int64
	Epoch      int16
}

// Verifier compares outputs with inputs, both fed to it as they are read. An output waits for the
// input that it comes from (see Output). Views whose effects are all there are forgotten.
type Verifier struct {
	// Topic is the input topic. Each ledger record has the input offsets of its checkpoint, called
	// its positions. Those in other topics are ignored, unless Topic is empty.
	Topic string
	// Unaligned is true if checkpoints may be unaligned. A view's effect may then commit later in
	// one branch than in another. A checkpoint's positions may be ahead of its results, but never
	// behind them.
	Unaligned bool

	// rewind describes a rollback, if there was one. The numbers of the checkpoints may then jump
	// from rewind.Savepoint to the one after rewind.Until.
	rewind Rewind
	// has tells which branches the job writes.
	has   [branches]bool
	want  uint8 // a bit for each branch with an effect of every valid view
	users map[string]*user
	pages map[string]*running
	// poison has the input records that are no views, by their values.
	poison map[string]*letter
	// ledger has the position of each transaction in the ledger, from 1.
	ledger map[Txn]int64
	// order lists the transactions in the order in which each output partition shows them.
	order map[partition][]Txn
	// witnesses are the decoded records of the ledger, in its order.
	witnesses []witness
	// spans has, for each transaction and input partition, the offsets that have results in it.
	spans map[Txn]map[int32]span
	// txns has the transactions with output outside the ledger.
	txns    map[Txn]struct{}
	verdict Verdict
}

type partition struct {
	branch    Branch
	partition int32
}

// user is what is known of the views of one user.
type user struct {
	// read is the newest sequence number in the input; pending holds the valid views that lack an effect, by number.
	read    int64
	pending []pending
	// running is the expected total of ByUser, as of the effects seen so far.
	running running
}

// pending is a valid view that is kept until all its effects are seen.
type pending struct {
	seq, millis int64
	page        string
	at          place
	// seen has a bit for each Branch in which the effect was seen.
	seen uint8
	// torn is true once the view has been counted as Torn. txn is the transaction of its last effect.
	torn bool
	txn  Txn
}

// letter is a poison record. seen is true once its dead letter has been read.
type letter struct {
	at   place
	seen bool
}

// running is the expected running total for one key of ByUser or ByPage.
type running struct{ views, time int64 }

// NewVerifier returns a verifier of a job that writes the given branches.
func NewVerifier(of ...Branch) *Verifier {
	v := &Verifier{users: map[string]*user{}, pages: map[string]*running{}, poison: map[string]*letter{},
		ledger: map[Txn]int64{},
		order:  map[partition][]Txn{}, spans: map[Txn]map[int32]span{}, txns: map[Txn]struct{}{}}
	for _, b := range of {
		v.has[b] = true
		if b <= ByPage {
			v.want |= 1 << b
		}
	}
	return v
}

// Input takes the next record of the input partition with the number at.
func (v *Verifier) Input(at int32, offset int64, value []byte) {
	v.verdict.Input++
	view, ok := decodeView(value)
	if !ok {
		v.verdict.Poison++
		v.poison[string(value)] = &letter{at: place{at, offset}}
		return
	}
	u := v.users[view.User]
	if u == nil {
		u = &user{}
		v.users[view.User] = u
	}
	if view.Seq <= u.read {
		v.verdict.find(&v.verdict.Disordered, "the input itself has view %s after %d", view.ID, u.read)
		return
	}
	u.read = view.Seq
	if view.Valid() {
		v.verdict.Valid++
		u.pending = append(u.pending, pending{seq: view.Seq, millis: view.Millis, page: view.Page, at: place{at, offset}})
	}
}

// Output takes the next committed record of a branch, from the partition with the number at. txn is
// its transaction, or zero. Output returns false if the record comes from an input that was not fed
// yet. The caller must then feed the record again after more input, or pass it to Invented if there
// is no more.
func (v *Verifier) Output(b Branch, at int32, txn Txn, key, value []byte) bool {
	v.note(partition{b, at}, txn)
	switch b {
	case Ledger:
		v.witnessed(txn, value)
		return true
	case Passed:
		return v.passed(txn, value)
	case DeadLetters:
		return v.deadLetter(txn, value)
	default:
		return v.total(b, txn, string(key), value)
	}
}

// Invented counts an error for an output record that matches no input, after all input was fed.
func (v *Verifier) Invented(b Branch, value []byte) {
	v.verdict.find(&v.verdict.Invented, "%v: %q comes from no input", b, value)
}

// note remembers the order in which a partition shows the transactions.
func (v *Verifier) note(p partition, txn Txn) {
	if txn == (Txn{}) {
		return
	}
	if p.branch == Ledger {
		if _, again := v.ledger[txn]; !again {
			v.ledger[txn] = int64(len(v.ledger)) + 1
		}
		return
	}
	if seen := v.order[p]; len(seen) == 0 || seen[len(seen)-1] != txn {
		v.order[p] = append(seen, txn)
		v.txns[txn] = struct{}{}
	}
}

func (v *Verifier) passed(txn Txn, value []byte) (known bool) {
	view, ok := decodeView(value)
	if !ok {
		v.verdict.find(&v.verdict.Wrong, "passed: %q is no view", value)
		return true
	}
	_, known = v.effect(Passed, txn, view.User, view.Seq)
	return known
}

func (v *Verifier) deadLetter(txn Txn, value []byte) (known bool) {
	l := v.poison[string(value)]
	switch {
	case l == nil:
		return false
	case l.seen:
		v.verdict.find(&v.verdict.Duplicated, "dead letters: %q again", value)
	default:
		l.seen = true
		v.result(txn, l.at)
		v.verdict.Effects++
	}
	return true
}

// total checks a record of ByUser or ByPage. Total.Last names the view that has caused it. The
// record must have the key of that view, and its totals must be the previous ones plus that view.
// known is false if the view has not been read from the input yet.
func (v *Verifier) total(b Branch, txn Txn, key string, value []byte) (known bool) {
	var t Total
	if err := json.Unmarshal(value, &t); err != nil {
		v.verdict.find(&v.verdict.Wrong, "%v: %q of %s is no total", b, value, key)
		return true
	}
	name, seq, ok := splitID(t.Last)
	if !ok {
		v.verdict.find(&v.verdict.Wrong, "%v: %s names view %q", b, key, t.Last)
		return true
	}
	view, known := v.effect(b, txn, name, seq)
	if view == nil {
		return known
	}
	r := v.running(b, name, key)
	owner := name
	if b == ByPage {
		owner = view.page
	}
	if owner != key {
		v.verdict.find(&v.verdict.Wrong, "%v: view %s of %s counts for %s", b, t.Last, owner, key)
	}
	r.views++
	r.time += view.millis
	if t.Views != r.views || t.Time != r.time {
		v.verdict.find(&v.verdict.Wrong, "%v: %s has %d views of %d ms after %s, want %d of %d",
			b, key, t.Views, t.Time, t.Last,
			r.views, r.time)
		r.views, r.time = t.Views, t.Time // or every later total would count as wrong too
	}
	return true
}

func (v *Verifier) running(b Branch, user, key string) *running {
	if b == ByUser {
		return &v.users[user].running
	}
	r := v.pages[key]
	if r == nil {
		r = &running{}
		v.pages[key] = r
	}
	return r
}

// effect notes that view number seq of the user called name has had its effect in branch b. It
// reports an effect that is duplicated, out of order or torn. known is false if the view has not
// been read from the input yet. view is nil then, and also if the effect is one too many.
func (v *Verifier) effect(b Branch, txn Txn, name string, seq int64) (view *pending, known bool) {
	u := v.users[name]
	if u == nil || seq > u.read {
		return nil, false
	}
	i := sort.Search(len(u.pending), func(i int) bool { return u.pending[i].seq >= seq })
	// The view is not pending, because it is invalid or has all its effects, or it has had this
	// effect already.
	if i == len(u.pending) || u.pending[i].seq != seq || u.pending[i].seen&(1<<b) != 0 {
		v.verdict.find(&v.verdict.Duplicated, "%v: view %s:%d again", b, name, seq)
		return nil, true
	}
	// The user's previous view still lacks its effect. ByPage is exempt, because the views of one
	// user have different keys there, and so no order.
	if b != ByPage && i > 0 && u.pending[i-1].seen&(1<<b) == 0 {
		v.verdict.find(&v.verdict.Disordered, "%v: view %s:%d before %d", b, name, seq, u.pending[i-1].seq)
	}
	p := &u.pending[i]
	// An earlier effect of the view is in another transaction. Each view counts as torn only once.
	if p.seen != 0 && p.txn != txn && !p.torn && !v.Unaligned {
		p.torn = true
		v.verdict.find(&v.verdict.Torn, "%v: view %s:%d is in %v and in %v", b, name, seq, p.txn, txn)
	}
	p.txn = txn
	p.seen |= 1 << b
	v.result(txn, p.at)
	v.verdict.Effects++
	found := *p
	u.forget(v.want)
	return &found, true
}

// forget drops the user's oldest pending views, up to the first one that still lacks an effect.
// want has a bit for each branch in which an effect is expected.
func (u *user) forget(want uint8) {
	n := 0
	for n < len(u.pending) && u.pending[n].seen == want {
		n++
	}
	if n > 0 {
		u.pending = slices.Delete(u.pending, 0, n)
	}
}

// Outstanding returns the number of effects that the input so far should have, and that have not
// been seen in the output yet.
func (v *Verifier) Outstanding() int64 {
	expected := v.expected()
	return expected - v.verdict.Effects
}

func (v *Verifier) expected() (n int64) {
	for b := Passed; b <= ByPage; b++ {
		if v.has[b] {
			n += v.verdict.Valid
		}
	}
	if v.has[DeadLetters] {
		n += v.verdict.Poison
	}
	return n
}

// Verdict judges what has been fed so far as if nothing more came.
func (v *Verifier) Verdict() Verdict {
	d := v.verdict
	d.Examples = slices.Clone(d.Examples)
	d.Expected = v.expected()
	for name, u := range v.users {
		for _, p := range u.pending {
			v.lost(&d, name, p)
		}
	}
	for value, l := range v.poison {
		if !l.seen && v.has[DeadLetters] {
			d.find(&d.Lost, "dead letters: %q is missing", value)
			if v.behind(l.at) {
				d.Skipped++
			}
		}
	}
	v.judgeTransactions(&d)
	v.judgeWitnesses(&d)
	return d
}

// lost counts each effect that the view p still lacks as Lost. If the ledger's last position is
// already past the view, the effect can no longer arrive, and also counts as Skipped.
func (v *Verifier) lost(d *Verdict, name string, p pending) {
	for b := Passed; b <= ByPage; b++ {
		if v.has[b] && p.seen&(1<<b) == 0 {
			d.find(&d.Lost, "%v: view %s:%d is missing", b, name, p.seq)
			if v.behind(p.at) {
				d.Skipped++
			}
		}
	}
}

// judgeTransactions compares the order of transactions in each partition with that in the ledger.
func (v *Verifier) judgeTransactions(d *Verdict) {
	d.Transactions = int64(len(v.txns))
	if !v.has[Ledger] {
		return
	}
	for p, seen := range v.order {
		last := int64(0)
		for _, txn := range seen {
			at, there := v.ledger[txn]
			switch {
			case !there:
				d.find(&d.Unwitnessed, "%v has results in partition %d of %v and nothing in the ledger", txn, p.partition, p.branch)
			case at <= last:
				d.find(&d.Reordered, "partition %d of %v shows %v too late", p.partition, p.branch, txn)
			}
			last = max(last, at)
		}
	}
}
