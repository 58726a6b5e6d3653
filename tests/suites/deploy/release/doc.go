// Package release tests what make dist builds, for this machine's platform: the archive, the deb,
// the SBOM and the image. It also checks the systemd unit and the GitHub workflows. It installs
// nothing and publishes nothing.
//
// The tests have the build tag deploy and need Linux with dpkg-deb and systemd-analyze. Run them
// with make release-test.
package release
