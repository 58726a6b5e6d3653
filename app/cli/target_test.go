package cli

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/certs"
	"github.com/weirstream/weir/tests/ports"
)

const testToken = "s3cr3t-0123456789"

func tokenFile(t *testing.T, token string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// serverCertificate returns a certificate for weir-0 and its authority.
func serverCertificate(t *testing.T) (ca string, server certs.Pair) {
	t.Helper()
	authority, pairs, err := certs.Make(certs.Options{
		Dir: t.TempDir(), Names: []string{"weir-0"}, Role: certs.DefaultRole, Life: time.Hour, Now: time.Now(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return authority.Cert, pairs[0]
}

// servingSecurely returns the address of a cluster member that has testToken and TLS.
func servingSecurely(t *testing.T, cert certs.Pair) string {
	t.Helper()
	secure, err := certs.ServerConfig(cert.Cert, cert.Key, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return servingWith(t, admin.Options{Group: aGroup{cluster: aCluster()}, Token: testToken, TLS: secure})
}

func TestClientTokenAndTLS(t *testing.T) {
	ca, cert := serverCertificate(t)
	otherCA, _ := serverCertificate(t)
	values := strings.NewReplacer("$AT", servingSecurely(t, cert), "$PLAIN", serving(t, aGroup{}), "$CA", ca,
		"$OTHER", otherCA, "$CERT", cert.Cert,
		"$RIGHT", tokenFile(t, testToken), "$WRONG", tokenFile(t, testToken+"x"), "$SHORT", tokenFile(t, "s3cr3t"))
	const secure = " --address $AT --ca-file $CA --tls-server-name weir-0"
	const remove = "cluster remove weir-2" + secure
	for _, c := range []struct {
		name, env, command string
		status             int
		want               string
	}{
		{"status needs no token", "", "status" + secure, exitFine, "page-views"},
		{"cluster status needs no token", "", "cluster status" + secure, exitFine, "weir-2"},
		{"token flag", "", remove + " --token-file $RIGHT", exitFine, "weir-2"},
		{"token variable", tokenVariable + "=" + testToken, remove, exitFine, "weir-2"},
		{"token file variable", tokenFileVariable + "=$RIGHT", remove, exitFine, "weir-2"},
		{
			"the flag overrides the variable", tokenFileVariable + "=$SHORT", remove + " --token-file $RIGHT",
			exitFine, "weir-2",
		},
		{"the instance's own environment", "WEIR__HTTP__TLS__CERT=$CERT", "status --address $AT", exitFine, "page-views"},
		{"no token", "", remove, exitFailed, "--token-file"},
		{"wrong token", "", remove + " --token-file $WRONG", exitFailed, "does not match"},
		{"short token", "", remove + " --token-file $SHORT", exitUsage, "16 to 1024"},
		{
			"another authority", "", "status --address https://$AT --ca-file $OTHER --tls-server-name weir-0",
			exitFailed, "unknown authority",
		},
		{
			"another name", "", "status --address https://$AT --ca-file $CA --tls-server-name weir-1", exitFailed,
			"--tls-server-name",
		},
		{"no certificate in the CA file", "", "status --address $AT --ca-file $RIGHT", exitUsage, "no PEM certificate"},
		{"http to an https port", "", "status --address $AT", exitFailed, "use an https:// address"},
		{"https to an http port", "", "status --address https://$PLAIN", exitFailed, "use an http:// address"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if name, value, ok := strings.Cut(values.Replace(c.env), "="); ok {
				t.Setenv(name, value)
			}
			status, out, errOut := weir(t, strings.Fields(values.Replace(c.command))...)
			if text := out + errOut; status != c.status || !strings.Contains(text, c.want) || strings.Contains(text, "s3cr3t") {
				t.Errorf("status %d, want %d with %q and without the token:\n%s", status, c.status, c.want, text)
			}
		})
	}
}

func TestLoopbackTargetExpectsTheCertificatesName(t *testing.T) {
	_, cert := serverCertificate(t)
	for address, want := range map[string]string{"0.0.0.0:8470": certs.DefaultRole, "weir-1.example:8470": ""} {
		at, err := configuredTarget("", config.HTTP{Listen: address, TLS: config.HTTPTLS{Cert: cert.Cert}})
		if err != nil {
			t.Fatal(err)
		}
		if at.TLS.ServerName != want {
			t.Errorf("%s: server name %q, want %q", address, at.TLS.ServerName, want)
		}
	}
}

// TestClientWarnsOfClearTextToken only resolves the target. It sends no request.
func TestClientWarnsOfClearTextToken(t *testing.T) {
	t.Setenv(tokenVariable, testToken)
	for address, want := range map[string]bool{
		"weir.example:8470": true, "https://weir.example:8470": false, "127.0.0.1:8470": false,
	} {
		var errOut bytes.Buffer
		cmd := newStatus()
		cmd.SetErr(&errOut)
		cmd.SetContext(t.Context())
		if err := cmd.Flags().Set("address", address); err != nil {
			t.Fatal(err)
		}
		if _, err := findTarget(cmd, nil); err != nil || strings.Contains(errOut.String(), "without TLS") != want {
			t.Errorf("%s: %v, %q", address, err, &errOut)
		}
	}
}

// TestCommandsUseThePipelinesTokenAndTLS runs a job whose pipeline file is all that the commands get.
func TestCommandsUseThePipelinesTokenAndTLS(t *testing.T) {
	r := newRig(t)
	_, cert := serverCertificate(t)
	file := r.file(`"127.0.0.1:0"`,
		`"`+ports.Free(t)+`", token_file: `+tokenFile(t, testToken)+", tls: {cert: "+cert.Cert+", key: "+cert.Key+"}")
	r.produce(10)
	r.start("run", file)
	r.awaitCopies()
	says(t, exitFine, nil, "status", file)
	if status, _, errOut := weir(t, "txn", "abort", file); status != exitDecide ||
		!strings.Contains(errOut, "answers at") {
		t.Errorf("txn abort did not find the running instance: status %d, %s", status, errOut)
	}
	says(t, exitFailed, []string{"weir: stopping the job was refused: the token does not match the instance's http.token"},
		"stop", file, "--token-file", tokenFile(t, testToken+"x"))
	says(t, exitFine, []string{"job " + r.job + " has ended"}, "stop", file)
	if status := r.ended(20 * time.Second); status != exitFine || !strings.Contains(r.logged(), "address=https://") ||
		strings.Contains(r.logged(), "s3cr3t") {
		t.Errorf("status %d:\n%s", status, r.logged())
	}
}
