package sqleval

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

func TestAnIntegerColumnReadsANumberExactlyOrNotAtAll(t *testing.T) {
	for text, want := range map[string]any{
		"7.0": 7, "7e2": 700, `"-7"`: -7, "9007199254740993.0": 9007199254740993,
		"7.5": nil, "-0.1": nil, `"7.5"`: nil, "9223372036854775808": nil, "-1e19": nil,
	} {
		v, err := row.FromJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}

		got, err := convert(v, types.Of(types.BigInt))
		if (err != nil) != (want == nil) || err == nil && int(got.Int()) != want {
			t.Errorf("%s is read as %v (%v), want %v", text, got.Go(), err, want)
		}
	}
}

func TestTheLongestText(t *testing.T) {
	for _, form := range []string{"CHAR_LENGTH(LPAD('a', %d, 'b'))", "CHAR_LENGTH(RPAD('a', %d, 'b'))"} {
		if got := evaluate(t, fmt.Sprintf(form, function.MaxResult)); got != strconv.Itoa(function.MaxResult) {
			t.Errorf("%s at the limit: %s", form, got)
		}
		if got := evaluate(t, fmt.Sprintf(form, function.MaxResult+1)); !strings.HasPrefix(got, "error: ") {
			t.Errorf("%s above the limit: %s", form, got)
		}
	}
}
