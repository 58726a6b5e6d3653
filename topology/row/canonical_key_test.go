package row

import "testing"

func TestSimpleKeysAreCanonical(t *testing.T) {
	for text, simple := range map[string]bool{
		`{"id":70}`: true, `{"a":"x,y"}`: true, `{}`: true, `{"a":[1]}`: true, `[1,"a:b"]`: true,
		`{"b":1,"a":2}`: false, `{"a":1,"a":2}`: false, `{"a": 1}`: false, `{"a":1.0}`: false, `{"<":1}`: false,
		`{"a":{"c":1,"b":2}}`: false, `[{"b":1,"a":2}]`: false, `{"a":1} `: false,
	} {
		want, err := appendCanonical(nil, []byte(text))
		if got := isSimpleKey([]byte(text)); err != nil || got != simple || got && string(want) != text {
			t.Errorf("isSimpleKey(%s) = %t, and the canonical form is %s (%v)", text, got, want, err)
		}
	}
}
