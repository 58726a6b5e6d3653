package main

import "math"

// draw is a stream of keys from 0 to n-1 that is the same at each run, so that the oracle can draw it again.
type draw struct {
	state uint64
	n     uint64
	zipf  *zipf // nil for uniform keys
	// first is the next of the keys that come once before any comes again, n where there are none of those.
	first uint64
}

func newDraw(w workload) *draw {
	d := &draw{n: uint64(w.keys), first: uint64(w.keys)}
	if w.fills() {
		d.first = 0
	}
	if w.skewed {
		d.zipf = newZipf(w.keys)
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
	r := d.random()
	if d.zipf == nil {
		return r % d.n
	}
	// Neighbours in rank must not be neighbours among the keys: the factor is a prime above every n.
	return d.zipf.rank(float64(r>>11)/(1<<53)) * 2654435761 % d.n
}

// skew is the exponent that YCSB uses.
const skew = 0.99

// zipf gives ranks of which the first is the most frequent, by the method of Gray et al., "Quickly generating billion-record
// synthetic databases".
type zipf struct{ n, sum, second, alpha, eta float64 }

func newZipf(n int64) *zipf {
	z := &zipf{n: float64(n), second: 1 + math.Pow(0.5, skew), alpha: 1 / (1 - skew)}
	for i := range n {
		z.sum += 1 / math.Pow(float64(i+1), skew)
	}
	z.eta = (1 - math.Pow(2/z.n, 1-skew)) / (1 - z.second/z.sum)
	return z
}

// rank turns a uniform number from 0 to below 1 into a rank.
func (z *zipf) rank(u float64) uint64 {
	switch at := u * z.sum; {
	case at < 1:
		return 0
	case at < z.second:
		return 1
	}
	return uint64(min(z.n*math.Pow(z.eta*u-z.eta+1, z.alpha), z.n-1))
}
