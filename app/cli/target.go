package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file finds the address, the token and the TLS settings with which a command calls the HTTP
// API of a running instance.

// The variables of the http section that commands read when they are given no pipeline file.
const (
	listenVariable    = "WEIR__HTTP__LISTEN"
	tokenVariable     = "WEIR__HTTP__TOKEN"
	tokenFileVariable = "WEIR__HTTP__TOKEN_FILE"
)

// target is the instance that a command calls.
type target struct {
	admin.Endpoint
	// job is the job that must run there; "" accepts any.
	job string
}

// clientFlags adds the flags that newTarget reads.
func clientFlags(cmd *cobra.Command) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.String("token-file", "", "file with the instance's http.token; used in place of the pipeline file's token, "+
		tokenVariable+" and "+tokenFileVariable)
	f.String("ca-file", "",
		"PEM file with the authorities that sign the instance's certificate; implies https and overrides http.tls.ca")
	f.String("tls-server-name", "",
		"name to expect in the instance's certificate; implies https and overrides http.tls.server_name")
	addShared(cmd.Flags(), f)
}

// addressFlags adds the flags that findTarget reads.
func addressFlags(cmd *cobra.Command) {
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	cmd.Flags().String("address", admin.DefaultListen, "http.listen of the instance: host:port, or an http or https URL")
	clientFlags(cmd)
}

// stringFlag returns the value of a flag, or "" if the command does not have it.
func stringFlag(cmd *cobra.Command, name string) string {
	value, _ := cmd.Flags().GetString(name)
	return value
}

// findTarget returns the target of a command whose pipeline file is optional. A script in the
// environment takes the place of that file, unless --address names an instance.
func findTarget(cmd *cobra.Command, args []string) (*target, error) {
	named := stringFlag(cmd, "file") != "" || len(args) > 0
	if !named && cmd.Flags().Changed("address") {
		return targetFromEnvironment(cmd)
	}
	c, file, err := loadNamed(cmd, args)
	// The environment has no script, or one that is complete only with the flags of weir run.
	if err != nil && !named {
		return targetFromEnvironment(cmd)
	}
	if err != nil {
		return nil, err
	}
	h := c.HTTP
	if cmd.Flags().Changed("address") {
		h.Listen = stringFlag(cmd, "address")
	} else if h.Listen == "off" {
		return nil, usageError{fmt.Errorf("http.listen of %s is off, so the job has no HTTP API to call", file)}
	}
	return newTarget(cmd, c.Job, h)
}

// targetFromEnvironment returns the target that the flags and the WEIR__ variables give. --address
// may name an instance of any job, so WEIR__JOB applies only without it.
func targetFromEnvironment(cmd *cobra.Command) (*target, error) {
	job := stringFlag(cmd, "job")
	h := config.HTTP{Listen: stringFlag(cmd, "address"), TLS: config.HTTPTLS{
		Cert: os.Getenv("WEIR__HTTP__TLS__CERT"), CA: os.Getenv("WEIR__HTTP__TLS__CA"),
		ServerName: os.Getenv("WEIR__HTTP__TLS__SERVER_NAME"),
	}}
	if !cmd.Flags().Changed("address") {
		h.Listen = cmp.Or(stringFlag(cmd, "http-listen"), os.Getenv(listenVariable), h.Listen)
		job = cmp.Or(job, os.Getenv("WEIR__JOB"))
	}
	if stringFlag(cmd, "token-file") == "" {
		var err error
		if h.Token, err = tokenFromEnvironment(); err != nil {
			return nil, usageError{err}
		}
	}
	return newTarget(cmd, job, h)
}

// tokenFromEnvironment returns the token that one of the two token variables gives, or "" if
// neither is set.
func tokenFromEnvironment() (token string, err error) {
	token, file := os.Getenv(tokenVariable), os.Getenv(tokenFileVariable)
	switch {
	case token != "" && file != "":
		return "", errors.New(tokenVariable + " and " + tokenFileVariable + " are both set, expected one of them")
	case file != "":
		if token, err = config.ReadToken(file); err != nil {
			return "", fmt.Errorf("%s: %w", tokenFileVariable, err)
		}
	case token != "":
		if err := config.CheckToken(token); err != nil {
			return "", fmt.Errorf("%s %w", tokenVariable, err)
		}
	}
	return token, nil
}

// newTarget applies the client flags to h. It warns if the token would be sent in clear text.
func newTarget(cmd *cobra.Command, job string, h config.HTTP) (t *target, err error) {
	if file := stringFlag(cmd, "token-file"); file != "" {
		if h.Token, err = config.ReadToken(file); err != nil {
			return nil, usageError{fmt.Errorf("--token-file: %w", err)}
		}
	}
	h.TLS.CA = cmp.Or(stringFlag(cmd, "ca-file"), h.TLS.CA)
	h.TLS.ServerName = cmp.Or(stringFlag(cmd, "tls-server-name"), h.TLS.ServerName)
	if t, err = configuredTarget(job, h); err != nil {
		return nil, usageError{err}
	}
	t.Network = programOf(cmd.Context()).Network
	if t.ExposesToken() {
		fmt.Fprintf(cmd.ErrOrStderr(), "weir: warning: the token is sent to %s without TLS; "+
			"set http.tls on the instance and use https\n", t.Address)
	}
	return t, nil
}

// configuredTarget returns the instance that has the settings h.
func configuredTarget(job string, h config.HTTP) (t *target, err error) {
	t = &target{admin.Endpoint{Address: h.Listen, Token: h.Token}, job}
	t.TLS, err = h.TLS.ClientConfig(t.Loopback())
	return t, err
}

// status is identify for a command that works with the instance. It fails with an
// *upgrade.RefusedError if the release of the instance is too old for that.
func (t *target) status(ctx context.Context, client *http.Client) (jobstatus.Status, error) {
	s, err := t.identify(ctx, client)
	if err == nil && s.RepairVersion < jobstatus.MinRepairVersion {
		err = &upgrade.RefusedError{Reason: peer.TooOld(s.Instance) + "; until then, use the weir that runs the job"}
	}
	return s, err
}

// identify fetches the status of the instance. It fails if another job than t.job runs there.
func (t *target) identify(ctx context.Context, client *http.Client) (jobstatus.Status, error) {
	s, err := admin.Fetch(ctx, client, t.URL())
	if err == nil && t.job != "" && s.Job != t.job {
		err = fmt.Errorf("job %s answers at %s, and not %s: name the right instance with --address, "+
			"or the right job with --job", s.Job, t.Address, t.job)
	}
	return s, err
}

// callInstance finds the command's target, and checks that it runs the right job if a job is named.
// It then passes a client and the instance's URL to call. timeout limits each request.
func callInstance(
	cmd *cobra.Command, args []string, timeout time.Duration, call func(context.Context, *http.Client, string) error,
) error {
	t, err := findTarget(cmd, args)
	if err != nil {
		return err
	}
	client := t.Client(timeout)
	if t.job != "" {
		if _, err := t.status(cmd.Context(), client); err != nil {
			return err
		}
	}
	return call(cmd.Context(), client, t.URL())
}
