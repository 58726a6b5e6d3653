package kafka_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/tests/kafkatest"
)

// rotatedFile returns a file that held "first" at the start, and a function that replaces its content.
func rotatedFile(t *testing.T) (*secret.Text, func(string)) {
	path := filepath.Join(t.TempDir(), "password")
	return secret.NewText("password_file", path, "first", nil), func(content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLoginsUseTheRotatedPassword(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		f := kafkatest.Fake(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(mechanism, "weir", "second"))
		file, rotate := rotatedFile(t)
		o := kafka.Options{
			Brokers: f.Brokers(),
			SASL:    kafka.SASL{Mechanism: mechanism, Username: "weir", Password: "first", PasswordFile: file},
		}
		client, err := kgo.NewClient(kafka.Franz(o)...)
		if err != nil {
			t.Fatal(err)
		}
		rotate("second\n")
		if err := client.Ping(t.Context()); err != nil {
			t.Errorf("%s of the commands: %v", mechanism, err)
		}
		client.Close()
		cluster, err := kafka.Open(t.Context(), o)
		if err != nil {
			t.Fatalf("%s of the job: %v", mechanism, err)
		}
		cluster.Close()
	}
}

func TestASessionIsRenewedWithTheRotatedPassword(t *testing.T) {
	t.Parallel()
	f := kafkatest.Fake(t, kfake.NumBrokers(1))
	var last atomic.Value
	f.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		switch r := r.(type) {
		case *kmsg.SASLHandshakeRequest:
			return r.ResponseKind(), nil, true
		case *kmsg.SASLAuthenticateRequest:
			last.Store(string(r.SASLAuthBytes))
			resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
			resp.SessionLifetimeMillis = 1
			return resp, nil, true
		}
		return nil, nil, false
	})
	file, rotate := rotatedFile(t)
	cluster, err := kafka.Open(t.Context(), kafka.Options{
		Brokers: f.Brokers(), SASL: kafka.SASL{Mechanism: "PLAIN", Username: "weir", Password: "first", PasswordFile: file},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	conn, err := cluster.Conn(kafka.Control, f.Brokers()[0])
	for deadline := time.Now().Add(time.Minute); err == nil; time.Sleep(50 * time.Millisecond) {
		_, err = conn.GetMetadata(&sarama.MetadataRequest{Version: 7})
		if strings.HasSuffix(last.Load().(string), "\x00second") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("the connection still logs in with the first password")
		}
		rotate("second")
	}
	t.Fatal(err)
}
