package process

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// ofFiles is the memory of this process that is as files have it, in kB.
func ofFiles(t *testing.T) (kb int) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/status")
	_, rest, found := strings.Cut(string(text), "RssFile:")
	if _, scanned := fmt.Sscan(rest, &kb); err != nil || !found || scanned != nil {
		t.Fatalf("no RssFile: %v, %v", err, scanned)
	}
	return kb
}

func TestTheStartIsForgotten(t *testing.T) {
	before := ofFiles(t)
	ReleaseProgramPages()
	if after := ofFiles(t); after >= before { // the kernel may map what comes back in pieces of 2 MB
		t.Errorf("%d kB of files are in memory, %d before", after, before)
	}
}
