package main

// draw generates keys from 0 to n-1. The sequence is the same in each run, so the oracle can
// reproduce it.
type draw struct {
	// state is that of the random generator.
	state uint64
	n     uint64
	// first is the next key of an initial pass through all keys. It is n after that pass, or if
	// there is none.
	first uint64
}

func newDraw(w workload) *draw {
	d := &draw{n: uint64(w.keys), first: uint64(w.keys)}
	if w.fills() {
		d.first = 0
	}
	return d
}

// random is splitmix64.
func (d *draw) random() uint64 {
	d.state += 0x9e3779b97f4a7c15
	z := d.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// next is the next key.
func (d *draw) next() uint64 {
	if d.first < d.n {
		d.first++
		return d.first - 1
	}
	return d.random() % d.n
}
