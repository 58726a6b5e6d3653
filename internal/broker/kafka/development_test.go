package kafka

import (
	"strings"
	"testing"
)

func TestOnlyASingleBrokerOnLoopbackIsForDevelopment(t *testing.T) {
	for brokers, want := range map[string]bool{
		"localhost:9092": true, "127.0.0.1:9092": true, "[::1]:9092": true,
		"": false, "kafka:9092": false, "192.0.2.1:9092": false, "localhost:9092 localhost:9093": false,
	} {
		if got := IsDevelopment(strings.Fields(brokers)); got != want {
			t.Errorf("%q: got %v", brokers, got)
		}
	}
}
