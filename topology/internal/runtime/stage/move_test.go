package stage

import "testing"

func TestANullKeyAndAnEmptyKeyMakeDifferentMoves(t *testing.T) {
	k := []byte("k")
	if MoveBetween(nil, k) == MoveBetween([]byte{}, k) || MoveBetween(k, nil) == MoveBetween(k, []byte{}) {
		t.Error("the moves are equal")
	}
}
