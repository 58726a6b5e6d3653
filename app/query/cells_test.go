package query

import (
	"math/rand/v2"
	"regexp"
	"testing"
)

func TestQuickTestsOfCellsAgreeWithThePatterns(t *testing.T) {
	plainNumber := regexp.MustCompile(`^-?(0|[1-9]\d{0,17})(\.\d+)?([eE][-+]\d\d?)?$`)
	parts := []string{
		"0", "1", "25", "300", "123456789", "-", "+", ".", ".", ",", " ", "e", "E", "e+", "E-", "%", "€", "EUR ", "(", ")",
		":", "n/a", "#", "N.A.", "NULL", "None", "—", `\\N`,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		var text []byte
		for range random.IntN(6) {
			text = append(text, parts[random.IntN(1+random.IntN(len(parts)))]...)
		}

		got := [...]bool{isPlainNumber(text), isPlaceholder(text), isAmount(text)}
		if want := [...]bool{plainNumber.Match(text), placeholder.Match(text), amount.Match(text)}; got != want {
			t.Fatalf("%q is a number, a placeholder and an amount: %v, want %v", text, got, want)
		}
	}
}
