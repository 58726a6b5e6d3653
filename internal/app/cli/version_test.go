package cli

import (
	"runtime/debug"
	"testing"
)

func TestTheVersionComesFromTheBuildInformation(t *testing.T) {
	const pseudo = "v0.0.0-20260102030405-0123456789ab"
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "fedcba"}}
	for name, c := range map[string]struct {
		info            debug.BuildInfo
		version, commit string
	}{
		"go build":   {debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}, Settings: revision}, "v1.2.3", "fedcba"},
		"go install": {debug.BuildInfo{Main: debug.Module{Version: pseudo}}, pseudo, "0123456789ab"},
		"embedded": {debug.BuildInfo{
			Main: debug.Module{Version: "v9.0.0"}, Deps: []*debug.Module{{Path: modulePath, Version: "v1.2.3"}},
			Settings: revision,
		}, "v1.2.3", ""},
	} {
		if version, commit := weirVersion(&c.info); version != c.version || commit != c.commit {
			t.Errorf("%s: version %q and commit %q, want %q and %q", name, version, commit, c.version, c.commit)
		}
	}
}
