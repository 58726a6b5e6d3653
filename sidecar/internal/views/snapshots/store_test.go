package snapshots

import (
	"io"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestViewsShareTheBudget(t *testing.T) {
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	want := content{Header{Rows: 1}, [][2]string{{"key", string(noise)}}}
	brokers := kafka.Options{Brokers: kafkatest.Fake(t, kfake.NumBrokers(1)).Brokers()}

	for _, l := range []checkpoint.Location{
		{Dir: t.TempDir()}, {Kafka: &kafkastore.Options{Topic: "store", Connection: brokers}},
	} {
		files, err := checkpoint.Open(t.Context(), l, slog.New(slog.DiscardHandler))
		check(t, err)
		catalog, err := checkpoint.NewCatalog(files, "job")
		check(t, err)
		t.Cleanup(catalog.Close)
		s := NewStore(l, func() *checkpoint.Catalog { return catalog })
		s.Budget = 5 << 19

		for position, view := range []string{"a", "b", "a", "c"} {
			_, err := s.Replace(t.Context(), Digest(view), t.TempDir(), func(to io.Writer) (Info, error) {
				return Info{Scope: Digest(), Position: int64(position)}, want.write(to)
			})
			if view != "c" {
				check(t, err)
			} else if err == nil || !strings.Contains(err.Error(), "budget") {
				t.Errorf("%s: a third view gives %v", l, err)
			}
		}
		if all, err := s.list(t.Context()); len(all) != 2 {
			t.Errorf("%s has %v, %v", l, all, err)
		}

		newest, err := s.Newest(t.Context(), Digest("a"), Digest())
		check(t, err)
		var got content
		check(t, s.Read(t.Context(), newest, got.begin, got.visit))
		if newest.Position != 2 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v is not the last snapshot", l, newest)
		}
	}
}
