package observe

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

const (
	// credentialsEvery is the time between two checks of the files.
	credentialsEvery = 30 * time.Second
	// credentialsLogEvery is the time after which a warning is logged again.
	credentialsLogEvery = 24 * time.Hour
)

// Credentials watches the certificates and secret files of an instance. The zero value is ready to
// use, and any goroutine may call Fill.
type Credentials struct {
	last atomic.Pointer[credentialsReport]
}

type credentialsReport struct {
	jobstatus.Credentials
	warnings []string
}

// Watch checks the files at once, and then in the background until stop is called.
func (c *Credentials) Watch(files secret.Inventory, instance string, logger *slog.Logger) (stop func()) {
	// logged has the time at which each current warning was last logged. A warning that goes away
	// is forgotten, so it is logged at once if it comes back.
	logged := map[string]time.Time{}
	check := func() {
		report, current := checkCredentials(files, instance, time.Now()), map[string]time.Time{}
		for _, warning := range report.warnings {
			current[warning] = logged[warning]
			if time.Since(logged[warning]) >= credentialsLogEvery {
				current[warning] = time.Now()
				logger.Warn(warning)
			}
		}
		logged = current
		c.last.Store(report)
	}
	check()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(ctx, credentialsEvery) == nil {
			check()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// CredentialWarnings checks the files once, and returns the warnings that Fill would add.
func CredentialWarnings(files secret.Inventory, instance string) []string {
	return checkCredentials(files, instance, time.Now()).warnings
}

// checkCredentials reads the files, and warns of each one that is unusable and of each certificate
// that expires soon. A warning names the instance, because all instances of a cluster show it.
func checkCredentials(files secret.Inventory, instance string, now time.Time) *credentialsReport {
	r := new(credentialsReport)
	all := slices.Clone(files.Secrets)
	for _, file := range files.Certificates {
		all = append(all, file)
		if c, err := file.Get(); err == nil {
			r.Certificates = append(r.Certificates, jobstatus.Certificate{
				Setting: file.Setting(), NotBefore: c.NotBefore, NotAfter: c.NotAfter,
			})
		}
	}
	for _, c := range r.Certificates {
		expires := "expires"
		if now.After(c.NotAfter) {
			expires = "has expired"
		}
		if c.ExpiresSoon(now) {
			r.warnings = append(r.warnings, fmt.Sprintf("%s of instance %s %s at %s, and new connections fail from then on; "+
				"replace the file, which needs no restart", c.Setting, instance, expires, c.NotAfter.UTC().Format(time.RFC3339)))
		}
	}
	for _, file := range all {
		if err := file.Check(); err != nil {
			r.Unusable = append(r.Unusable, file.Setting())
			r.warnings = append(r.warnings, fmt.Sprintf("instance %s cannot use a file, "+
				"and keeps its last good content until a restart: %v", instance, err))
		}
	}
	return r
}

// Fill adds the result of the last check to s.
func (c *Credentials) Fill(s *jobstatus.Status) {
	if r := c.last.Load(); r != nil {
		s.Credentials, s.Warnings = r.Credentials, append(s.Warnings, r.warnings...)
	}
}
