package checkpoint

import "testing"

func TestAppendTopicsMatchTheirGoldenFiles(t *testing.T) {
	appended := []Appended{{Topic: "a", Ends: []int64{12, 0}, Rewound: true, Start: QueryStart{
		Checkpoint: 4, Time: documentTime, From: []int64{5, 0}, Horizon: 1_600_000_000_000,
		Skipped: []SkippedInput{{Source: "in", Topic: "in", Ends: []int64{3}, Latest: 1_700_000_000_000}},
		Edited:  true, Continued: true, Unsettled: true,
	}}}
	m := lastingManifest()
	m.Written.Appended = appended
	s := &Savepoint{Name: "before", Job: "job", Checkpoint: 9, Groups: 128, Plan: []byte("{}"), Appended: appended}
	checkGolden(t, "appended-manifest.json", m, (*Manifest).Encode, Decode)
	checkGolden(t, "appended-savepoint-9.json", s, (*Savepoint).Encode, DecodeSavepoint)
}
