package decimal

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/apd/v3"
)

func TestSmallDecimalsAreRoundedAsBigOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		limit := int64(powersOfTen[random.IntN(len(powersOfTen))])
		s := Small{random.Int64N(limit) - random.Int64N(limit), random.IntN(smallDigits)}
		plain, places := s.Append(nil), random.Int64N(22)-2

		for _, mode := range []Rounding{HalfUp, Floor, Ceiling, Down, HalfEven, apd.RoundUp} {
			big := quotient(apd.New(s.coefficient, int32(-s.scale)), apd.New(1, 0), int32(-places), mode)
			want, wantErr := text(big, -MaxScale)
			if got, err := Round(plain, places, mode); (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) {
				t.Fatalf("%s to %d places by %s: got %s, %v, want %s, %v", plain, places, mode, got, err, want, wantErr)
			}
		}
	}
}
