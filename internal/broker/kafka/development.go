package kafka

import "net"

// IsDevelopment reports whether the advertised addresses of a cluster are those of a development
// broker: a single broker on loopback. Its user cannot follow advice on replication.
func IsDevelopment(brokers []string) bool {
	if len(brokers) != 1 {
		return false
	}
	host, _, err := net.SplitHostPort(brokers[0])
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}
