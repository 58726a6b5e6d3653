package kafka

import "github.com/weirstream/weir/internal/base/loopback"

// IsDevelopment reports whether the advertised addresses of a cluster are those of a development
// broker: a single broker on loopback. Its user cannot follow advice on replication.
func IsDevelopment(brokers []string) bool {
	return len(brokers) == 1 && loopback.Is(brokers[0])
}
