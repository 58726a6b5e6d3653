package join

import "testing"

// The test edits judgedKeys, so it must not be parallel.
func TestAKeyIsFixedUnlessItIsJudged(t *testing.T) {
	judged := judgedKeys
	judgedKeys = nil
	t.Cleanup(func() { judgedKeys = judged })

	for _, key := range Verb().Keys {
		if key.Changeable {
			t.Errorf("%s may change", key.Name)
		}
	}
}
