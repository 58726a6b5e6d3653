package task

// outputSet has a bit for each output of the plan, as record.Barrier.Waiting has. It is a string
// because barriers must be comparable.
type outputSet string

func setOf(output int) outputSet {
	bits := make([]byte, output/8+1)
	bits[output/8] = 1 << (output % 8)
	return outputSet(bits)
}

func (s outputSet) has(output int) bool { return output/8 < len(s) && s[output/8]&(1<<(output%8)) != 0 }

// with returns the union of two sets.
func (s outputSet) with(other outputSet) outputSet {
	if len(s) < len(other) {
		s, other = other, s
	}
	if other == "" {
		return s
	}

	bits := []byte(s)
	for i := range len(other) {
		bits[i] |= other[i]
	}
	return outputSet(bits)
}

// meets reports whether two sets have a common output.
func (s outputSet) meets(other outputSet) bool {
	for i := range min(len(s), len(other)) {
		if s[i]&other[i] != 0 {
			return true
		}
	}
	return false
}
