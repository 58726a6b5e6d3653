package expression

import (
	"testing"

	"github.com/weirstream/weir/topology/format"
)

func TestSQLInAJoinReadsOnlyFieldsOfTheSides(t *testing.T) {
	for text, valid := range map[string]bool{
		"`left.a`::INT < `right.b`::INT": true, "a::INT": false, "`left`::STRING": false, "UPPER(KEY()::STRING)": false,
	} {
		side := format.Shape{Format: format.JSON}
		if _, err := NewJoinScope(side, side).Compile(`sql("` + text + `")`); (err == nil) != valid {
			t.Errorf("%s: got the error %v", text, err)
		}
	}
}
