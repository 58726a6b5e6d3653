package trend

import (
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
)

const (
	// A disk is low if less than lowPercent of it and less than lowBytes are free.
	lowPercent, lowBytes = 10, 5 << 30
	// It is also low if less than fillingPercent is free, and at its current rate it will be full
	// within fillingWithin.
	fillingPercent, fillingWithin = 40, 4 * time.Hour
	// ratePeriod is the period over which the loss of free space is measured.
	ratePeriod = 5 * time.Minute
)

// Volume follows the free space of a directory.
type Volume struct {
	setting, dir string
	// measure is osprocess.DiskSpace, except in tests.
	measure func(dir string) (free, size int64, known bool)
	// free has the free bytes at earlier samples.
	free sizeHistory
}

// NewVolume returns the Volume of dir, which the configuration key setting names.
func NewVolume(setting, dir string) *Volume {
	return &Volume{setting: setting, dir: dir, measure: osprocess.DiskSpace}
}

// sample measures the free space, estimates when the disk will be full, and decides by the
// constants above whether it is low. known is false if the space cannot be measured.
func (v *Volume) sample(now time.Time) (d jobstatus.Disk, known bool) {
	free, size, known := v.measure(v.dir)
	if !known {
		return d, false
	}

	latest := point{now, free}
	v.free = v.free.with(latest)

	d = jobstatus.Disk{Setting: v.setting, Path: v.dir, FreeBytes: free, SizeBytes: size}
	d.Low = free < min(size/100*lowPercent, lowBytes)
	if rate := v.fillRate(latest); rate > 0 {
		d.FullInSeconds = float64(free) / rate
		d.Low = d.Low || free < size/100*fillingPercent && d.FullInSeconds < fillingWithin.Seconds()
	}
	return d, true
}

// fillRate returns the bytes per second that the disk keeps losing. It takes the lowest of three
// rates: over the last ratePeriod, over the one before, and over the whole history. So a single
// large file does not count as a trend, and neither does space that compactions use and give back.
func (v *Volume) fillRate(latest point) float64 {
	middle, _ := v.free.before(latest.at.Add(-ratePeriod))
	first, found := v.free.before(middle.at.Add(-ratePeriod))
	if !found {
		return 0
	}

	rate := func(from, to point) float64 { return float64(from.bytes-to.bytes) / to.at.Sub(from.at).Seconds() }
	return min(rate(first, middle), rate(middle, latest), rate(v.free[0], latest))
}
