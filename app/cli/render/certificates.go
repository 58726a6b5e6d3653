package render

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// certificates writes a line about the certificate of the instance that expires first.
func certificates(line func(name, format string, args ...any), s jobstatus.Status) {
	all := s.Credentials.Certificates
	if len(all) == 0 {
		return
	}
	first := slices.MinFunc(all, func(a, b jobstatus.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	if first.NotAfter.After(s.Time) {
		line("certificate", "%s expires in %s",
			first.Setting, strings.TrimSpace(humanize.RelTime(s.Time, first.NotAfter, "", "")))
	} else {
		line("certificate", "%s has expired", first.Setting)
	}
}
