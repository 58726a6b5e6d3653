package kafka

import (
	"strings"
	"testing"

	"github.com/xdg-go/scram"
)

// SASLprep would change this name, and refuse this password.
func TestSCRAMNormalizesNothing(t *testing.T) {
	client := &scramClient{hash: scram.SHA256}
	if err := client.Begin("m²", "a\tb", ""); err != nil {
		t.Fatal(err)
	}
	if first, err := client.Step(""); err != nil || !strings.Contains(first, "n=m²,") {
		t.Errorf("the first message is %q: %v", first, err)
	}
}
