// Package zone has the rules of time zones for windows and expressions.
package zone

import (
	"archive/zip"
	_ "embed" // for zoneRules
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/nearest"
)

// zoneRules is the IANA Time Zone Database (public domain) as Go distributes it. It is embedded
// because time.LoadLocation prefers the files of the host. Those can differ between machines, so two
// instances of a job could compute different results.
//
//go:generate cp $GOROOT/lib/time/zoneinfo.zip zoneinfo.zip
//go:embed zoneinfo.zip
var zoneRules string

// loaded caches the zones that exist, by name. An expression may take the name from each record.
var loaded sync.Map

// Load returns the embedded rules of a time zone, or those of an offset such as GMT+08:00.
func Load(name string) (*time.Location, error) {
	if zone, ok := loaded.Load(name); ok {
		return zone.(*time.Location), nil
	}
	zone, err := read(name)
	if err == nil {
		loaded.Store(name, zone)
	}
	return zone, err
}

// read loads a zone without the cache. A name that the embedded database lacks may be a fixed
// offset. Otherwise the error suggests a similar name.
func read(name string) (*time.Location, error) {
	if name == "Local" {
		return nil, errors.New(`"Local" depends on the machine, expected an IANA time zone such as Europe/Berlin or UTC`)
	}
	archive, err := zip.NewReader(strings.NewReader(zoneRules), int64(len(zoneRules)))
	if err != nil {
		return nil, fmt.Errorf("read the embedded time zones: %w", err)
	}
	rules, err := fs.ReadFile(archive, name)
	if err != nil {
		if zone := fixed(name); zone != nil {
			return zone, nil
		}

		var names []string
		for _, f := range archive.File {
			// Suggest only place names, and names that differ only in case. An abbreviation or an
			// offset with a similar spelling, such as EST for PST, would be the wrong zone.
			isPlace := strings.Contains(f.Name, "/") && !strings.HasPrefix(f.Name, "Etc/")
			if isPlace || strings.EqualFold(f.Name, name) {
				names = append(names, f.Name)
			}
		}
		return nil, fmt.Errorf("%q is not a time zone%s, expected an IANA name such as Europe/Berlin or UTC",
			name, nearest.Hint(name, names))
	}
	return time.LoadLocationFromTZData(name, rules)
}

// Instant returns the first time at which the clocks of zone show wall or later. wall counts the
// milliseconds from 1970-01-01 00:00 on those clocks. A skipped wall time gives the moment of the
// change, and a repeated one gives its first occurrence.
func Instant(zone *time.Location, wall int64) int64 {
	const day = 24 * 60 * 60 * 1000
	// Go through the periods in which the zone has a constant offset, until the clocks reach wall
	// within one. from is where the search enters the current period. The search starts a day early:
	// no zone is a whole day ahead of UTC, so the clocks show less than wall at that time.
	for from := wall - day; ; {
		at := time.UnixMilli(from).In(zone)
		_, seconds := at.Zone()
		_, next := at.ZoneBounds()
		t := max(from, wall-int64(seconds)*1000)
		if next.IsZero() || t < next.UnixMilli() {
			return t
		}
		// On the last day of a leap year, ZoneBounds may return an end that is not after from.
		// Continuing with that end would repeat this period forever.
		if next.UnixMilli() <= from {
			return t
		}
		from = next.UnixMilli()
	}
}
