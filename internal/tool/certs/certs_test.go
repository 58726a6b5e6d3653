package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

// options returns the options for the named instances, with a directory that does not exist yet.
func options(t *testing.T, names ...string) Options {
	t.Helper()
	return Options{
		Dir: filepath.Join(t.TempDir(), "new", "certs"), Names: names, Role: DefaultRole, Life: 365 * day, Now: time.Now(),
	}
}

func made(t *testing.T, o Options) (authority Pair, instances []Pair) {
	t.Helper()
	authority, instances, err := Make(o)
	if err != nil {
		t.Fatal(err)
	}
	return authority, instances
}

func pool(t *testing.T, authority Pair) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(authority.Cert)
	p := x509.NewCertPool()
	if err != nil || !p.AppendCertsFromPEM(text) {
		t.Fatal("no authority", err)
	}
	return p
}

func load(t *testing.T, p Pair) tls.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func TestCertificatesSayWhatPeersAsk(t *testing.T) {
	o := options(t, "weir-0", "weir-1.weir.svc", "10.0.0.7")
	o.Role, o.Life = "streams", 30*day
	authority, instances := made(t, o)
	for i, p := range instances {
		leaf := load(t, p).Leaf
		for _, name := range []string{o.Names[i], "streams", "localhost", "127.0.0.1", "::1"} {
			if err := leaf.VerifyHostname(name); err != nil {
				t.Errorf("%s: %v", p.Name, err)
			}
		}
		if leaf.VerifyHostname(DefaultRole) == nil {
			t.Errorf("%s has a role that nobody gave it", p.Name)
		}
		for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
			if _, err := leaf.Verify(x509.VerifyOptions{
				Roots: pool(t, authority), KeyUsages: []x509.ExtKeyUsage{usage},
			}); err != nil {
				t.Errorf("%s, usage %d: %v", p.Name, usage, err)
			}
		}
		key, ok := leaf.PublicKey.(*ecdsa.PublicKey)
		if !ok || key.Curve != elliptic.P256() || leaf.KeyUsage != x509.KeyUsageDigitalSignature || leaf.IsCA {
			t.Errorf("%s: key %T, usage %d, authority %v", p.Name, leaf.PublicKey, leaf.KeyUsage, leaf.IsCA)
		}
		if life := leaf.NotAfter.Sub(o.Now); life < 30*day-time.Second || life > 30*day || !p.Until.Equal(leaf.NotAfter) {
			t.Errorf("%s is good for %s, until %s", p.Name, life, p.Until)
		}
	}
}

func TestPermissions(t *testing.T) {
	o := options(t, "weir-0")
	authority, instances := made(t, o)
	for path, want := range map[string]os.FileMode{
		authority.Key: 0o600, instances[0].Key: 0o600, authority.Cert: 0o644, instances[0].Cert: 0o644,
		o.Dir: 0o700 | os.ModeDir,
	} {
		// The mask of the process may take more away.
		if info, err := os.Stat(path); err != nil || info.Mode()&^want != 0 || info.Mode()&0o600 != 0o600 {
			t.Errorf("%s: %v, want %v, %v", path, info.Mode(), want, err)
		}
	}
}

// TestInstancesMeet shakes hands as peers do: both ends ask for the authority and the role, in TLS 1.3.
func TestInstancesMeet(t *testing.T) {
	authority, instances := made(t, options(t, "weir-0", "weir-1"))
	_, strangers := made(t, options(t, "weir-1"))
	trusted := pool(t, authority)
	config := func(p Pair) *tls.Config {
		return &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{load(t, p)}, RootCAs: trusted, ClientCAs: trusted,
			ClientAuth: tls.RequireAndVerifyClientCert, ServerName: DefaultRole,
			VerifyConnection: func(s tls.ConnectionState) error { return s.PeerCertificates[0].VerifyHostname(DefaultRole) },
		}
	}
	meet := func(caller Pair) error {
		near, far := net.Pipe()
		defer near.Close()
		defer far.Close()
		called := make(chan error, 1)
		go func() {
			err := tls.Server(far, config(instances[0])).HandshakeContext(t.Context())
			_ = far.Close() // the caller may wait for more
			called <- err
		}()
		_ = tls.Client(near, config(caller)).HandshakeContext(t.Context()) // TLS 1.3 lets the called decide last
		_ = near.Close()
		return <-called
	}
	if err := meet(instances[1]); err != nil {
		t.Errorf("two instances: %v", err)
	}
	if meet(strangers[0]) == nil {
		t.Error("an instance of another authority was let in")
	}
}

// contents are the files of a directory.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(text)
	}
	return files
}

func TestSecondRunAdds(t *testing.T) {
	o := options(t, "weir-0")
	made(t, o)
	before := contents(t, o.Dir)
	o.Names = []string{"weir-0", "weir-1"}
	authority, instances := made(t, o)
	after := contents(t, o.Dir)
	for name, text := range before {
		if after[name] != text {
			t.Errorf("%s has changed", name)
		}
	}
	if authority.Made || instances[0].Made || !instances[1].Made || len(after) != len(before)+2 {
		t.Errorf("made %v, %v, %v: %d files after %d",
			authority.Made, instances[0].Made, instances[1].Made, len(after), len(before))
	}
	if _, err := load(t, instances[1]).Leaf.Verify(x509.VerifyOptions{Roots: pool(t, authority)}); err != nil {
		t.Error(err)
	}
}

func TestLifeEndsWithTheAuthority(t *testing.T) {
	o := options(t, "weir-0")
	authority, _ := made(t, o)
	o.Names, o.Now = []string{"weir-1"}, authority.Until.Add(-day)
	if _, late := made(t, o); !late[0].Until.Equal(authority.Until) {
		t.Errorf("good until %s, the authority until %s", late[0].Until, authority.Until)
	}
}

// TestRefusals: what is there and does not fit stays as it is, and nothing is added to it.
func TestRefusals(t *testing.T) {
	other, _ := made(t, options(t, "weir-0"))
	for name, c := range map[string]struct {
		spoil func(t *testing.T, o *Options)
		want  string
	}{
		"a damaged authority": {
			func(t *testing.T, o *Options) { write(t, o, "ca.crt", "no PEM") }, "the authority in",
		},
		"a damaged key of it":      {func(t *testing.T, o *Options) { write(t, o, "ca.key", "") }, "the authority in"},
		"an authority without key": {func(t *testing.T, o *Options) { remove(t, o, "ca.key") }, "ca.key is missing"},
		"a key without authority":  {func(t *testing.T, o *Options) { remove(t, o, "ca.crt") }, "ca.crt is missing"},
		"a key of another authority": {
			func(t *testing.T, o *Options) { copyTo(t, o, "ca.key", other.Key) }, "private key does not match",
		},
		"another authority": {func(t *testing.T, o *Options) {
			copyTo(t, o, "ca.key", other.Key)
			copyTo(t, o, "ca.crt", other.Cert)
		}, "the certificate of weir-0 cannot stay"},
		"no authority at all": {func(t *testing.T, o *Options) {
			copyTo(t, o, "ca.key", filepath.Join(o.Dir, "weir-0.key"))
			copyTo(t, o, "ca.crt", filepath.Join(o.Dir, "weir-0.crt"))
		}, "is no authority"},
		"an expired authority":   {func(_ *testing.T, o *Options) { o.Now = o.Now.Add(authorityLife + day) }, "has expired"},
		"an expired certificate": {func(_ *testing.T, o *Options) { o.Now = o.Now.Add(o.Life + day) }, "expired"},
		"another role":           {func(_ *testing.T, o *Options) { o.Role = "streams" }, "not streams"},
		"a certificate of another": {func(t *testing.T, o *Options) {
			copyTo(t, o, "weir-1.key", filepath.Join(o.Dir, "weir-0.key"))
			copyTo(t, o, "weir-1.crt", filepath.Join(o.Dir, "weir-0.crt"))
		}, "not weir-1"},
		"a damaged certificate": {
			func(t *testing.T, o *Options) { write(t, o, "weir-0.crt", "no PEM") }, "weir-0 cannot stay",
		},
		"half a certificate": {func(t *testing.T, o *Options) { remove(t, o, "weir-0.crt") }, "weir-0.crt is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(t, "weir-0")
			made(t, o)
			c.spoil(t, &o)
			before := contents(t, o.Dir)
			o.Names = []string{"weir-1", "weir-0"}
			if _, _, err := Make(o); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want %q", err, c.want)
			}
			if after := contents(t, o.Dir); len(after) != len(before) {
				t.Errorf("%d files, were %d", len(after), len(before))
			}
		})
	}
}

func write(t *testing.T, o *Options, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(o.Dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, o *Options, name string) {
	t.Helper()
	if err := os.Remove(filepath.Join(o.Dir, name)); err != nil {
		t.Fatal(err)
	}
}

func copyTo(t *testing.T, o *Options, name, from string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	write(t, o, name, string(text))
}

func TestWrongOptions(t *testing.T) {
	long := strings.Repeat("a.", 127) + "a"
	for name, spoil := range map[string]func(*Options){
		"no folder":            func(o *Options) { o.Dir = "" },
		"no names":             func(o *Options) { o.Names = nil },
		"the same name twice":  func(o *Options) { o.Names = []string{"a", "a"} },
		"the authority's name": func(o *Options) { o.Names = []string{"ca"} },
		"a path":               func(o *Options) { o.Names = []string{"../weir-0"} },
		"two dots":             func(o *Options) { o.Names = []string{"a..b"} },
		"a wildcard":           func(o *Options) { o.Names = []string{"*.svc"} },
		"a long name":          func(o *Options) { o.Names = []string{long} },
		"no role":              func(o *Options) { o.Role = "" },
		"an address as a role": func(o *Options) { o.Role = "10.0.0.1" },
		"no life":              func(o *Options) { o.Life = 0 },
		"a long life":          func(o *Options) { o.Life = MaxLife + 1 },
	} {
		o := options(t, "weir-0")
		dir := o.Dir
		spoil(&o)
		if _, _, err := Make(o); !errors.Is(err, ErrOptions) {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the folder was made", name)
		}
	}
	if err := options(t, long[2:]).Validate(); err != nil {
		t.Errorf("the longest name: %v", err)
	}
}
