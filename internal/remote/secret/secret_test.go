package secret_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/tool/certs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTextKeepsTheLastGoodValue(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	write := func(content string) func() error {
		return func() error { // with a constant time, which must not hide a change
			return errors.Join(os.WriteFile(path, []byte(content), 0o600), os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)))
		}
	}
	text := secret.NewText("password_file", path, "HUSH-0", func(s string) error {
		if strings.Contains(s, " ") {
			return errors.New("has a space")
		}
		return nil
	})
	for _, step := range []struct {
		change        func() error
		want, failure string
	}{
		{func() error { return nil }, "HUSH-0", "no such file"},
		{write("\xff\xfeH\x00U\x00S\x00H\x00\r\x00\n\x00"), "HUSH", ""},
		{write("HUSH-1\r\n"), "HUSH-1", "<nil>"},
		{write("HUSH-2\r\n"), "HUSH-2", "<nil>"},
		{write("\n"), "HUSH-2", "password_file: " + path + " is empty"},
		{write("HUSH 3"), "HUSH-2", "has a space"},
		{write(strings.Repeat("x", secret.MaxBytes+1)), "HUSH-2", "is larger than 1024 KiB"},
		{func() error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) }, "HUSH-2", "is not a regular file"},
		{func() error { return os.Remove(path) }, "HUSH-2", "no such file"},
		{write("HUSH-4"), "HUSH-4", "<nil>"},
	} {
		must(t, step.change())
		got, failure := text.Or("literal"), fmt.Sprint(text.Check())
		if got != step.want || !strings.Contains(failure, step.failure) {
			t.Errorf("got %q and %s, want %q and %s", got, failure, step.want, step.failure)
		}
		if shown := fmt.Sprintf("%v %+v %#v %s", text, text, text, failure); strings.Contains(shown, "HUSH") {
			t.Errorf("the secret is printed: %s", shown)
		}
	}
	if got := (*secret.Text)(nil).Or("literal"); got != "literal" {
		t.Errorf("without a file: got %q", got)
	}
}

func TestTransportFollowsAuthorityAndCertificate(t *testing.T) {
	type site struct{ ca, cert, key, url string }
	var sites []site
	for _, name := range []string{"first", "second"} {
		ca, pairs, err := certs.Make(certs.Options{
			Dir: t.TempDir(), Names: []string{name}, Role: "weir", Life: time.Hour, Now: time.Now(),
		})
		must(t, err)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.TLS.PeerCertificates[0].VerifyHostname(name))
		}))
		server.TLS, err = secret.NewClientTLS("tls", ca.Cert, pairs[0].Cert, pairs[0].Key, nil).Config("")
		must(t, err)
		server.TLS.ClientCAs, server.TLS.ClientAuth = server.TLS.RootCAs, tls.RequireAndVerifyClientCert
		server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
		server.StartTLS()
		t.Cleanup(server.Close)
		sites = append(sites, site{ca.Cert, pairs[0].Cert, pairs[0].Key, server.URL})
	}
	own, next := sites[0], sites[1]
	transport := secret.NewClientTLS("tls", own.ca, own.cert, own.key, nil).Transport(&http.Transport{
		TLSClientConfig: &tls.Config{ServerName: "weir"}, DisableKeepAlives: true,
	})
	reaches := func(url string) bool {
		resp, err := (&http.Client{Transport: transport}).Get(url)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body) == "<nil>"
	}
	for _, step := range []struct {
		name          string
		change        func() error
		first, second bool
	}{
		{"unchanged", func() error { return nil }, true, false},
		{"no authority", func() error { return os.Remove(own.ca) }, true, false},
		{"new certificate, old key", func() error { return os.Rename(next.cert, own.cert) }, true, false},
		{
			"all new", func() error { return errors.Join(os.Rename(next.key, own.key), os.Rename(next.ca, own.ca)) },
			false, true,
		},
	} {
		must(t, step.change())
		if first, second := reaches(own.url), reaches(next.url); first != step.first || second != step.second {
			t.Errorf("%s: the servers are reached: %t and %t, want %t and %t", step.name, first, second, step.first, step.second)
		}
	}
}
