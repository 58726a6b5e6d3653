package kafkatest

import (
	"fmt"
	"strings"
	"testing"
)

// Release returns the release of Apache Kafka that Start runs, such as "4.4.0".
func Release(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(script{}.must(t, "version"))
}

// ReleaseBefore reports whether Release is older than major.minor.
func ReleaseBefore(t testing.TB, major, minor int) bool {
	t.Helper()
	var hasMajor, hasMinor int
	if _, err := fmt.Sscanf(Release(t), "%d.%d", &hasMajor, &hasMinor); err != nil {
		t.Fatalf("the release of Kafka: %v", err)
	}
	return hasMajor < major || hasMajor == major && hasMinor < minor
}
