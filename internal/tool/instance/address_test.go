package instance

import (
	"path/filepath"
	"testing"
)

func TestAddressIsThatOfTheLastStart(t *testing.T) {
	i, err := New(filepath.Join(t.TempDir(), "log"), nil, "sh", "-c", `echo "level=INFO address=http://$ADDRESS"`)
	if err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{"127.0.0.1:1", "", "127.0.0.1:2"} {
		if err := i.Start("ADDRESS=" + address); err != nil {
			t.Fatal(err)
		}
		if err := <-i.Exited(); err != nil {
			t.Fatal(err)
		}
		if got := i.Address(); got != address {
			t.Errorf("address %q, want %q", got, address)
		}
	}
	if err := i.Close(); err != nil {
		t.Error(err)
	}
}
