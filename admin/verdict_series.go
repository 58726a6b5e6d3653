package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// verdictSeries is the metric of the verdict, the summary of a job's health.
func verdictSeries() []series {
	return []series{{
		name: "weir_job_verdict", labels: []string{"verdict"},
		help: "1 for the verdict that weir status gives, 0 for the others. Every instance reports it for the whole job.",
		read: func(s *jobstatus.Status, emit emit) {
			for _, kind := range jobstatus.VerdictKinds() {
				emit(jobstatus.OneIf(s.Verdict.Kind == kind), string(kind))
			}
		},
	}}
}

// diskSeries are the metrics of the file systems that the job writes to. The label setting is the
// configuration key of the directory, such as state.dir.
func diskSeries() []series {
	labels := []string{"setting"}
	each := func(value func(jobstatus.Disk) float64) func(*jobstatus.Status, emit) {
		return func(s *jobstatus.Status, emit emit) {
			for _, d := range s.Disks {
				emit(value(d), d.Setting)
			}
		}
	}

	return []series{
		{name: "weir_disk_free_bytes", labels: labels,
			help: "Free space on the file system of state.dir, checkpoint.store or savepoints.store. " +
				"Absent for buckets and Kafka.",
			read: each(func(d jobstatus.Disk) float64 { return float64(d.FreeBytes) })},
		{name: "weir_disk_size_bytes", labels: labels, help: "Size of that file system.",
			read: each(func(d jobstatus.Disk) float64 { return float64(d.SizeBytes) })},
		{name: "weir_disk_low", labels: labels, help: "1 if that file system is almost full or will soon be, else 0.",
			read: each(func(d jobstatus.Disk) float64 { return jobstatus.OneIf(d.Low) })},
	}
}
