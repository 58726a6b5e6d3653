package typedjson

import "testing"

func TestInvalidUTF8IsWrittenAsInEarlierReleases(t *testing.T) {
	type result struct {
		Name string
		Tags []string
	}
	got, err := NewEncoder[result]().Append([]byte("\ufffd"), &result{"<\xfc", []string{"\xfc\ufffd"}})
	if want := "\ufffd" + `{"Name":"<\ufffd","Tags":["\ufffd` + "\ufffd\"]}"; err != nil || string(got) != want {
		t.Errorf("got %s, want %s; error: %v", got, want, err)
	}
}
