// Package release tests what make dist builds, for this machine's platform: the archive, the deb,
// the SBOM and the image. It also runs the arm64 binary under QEMU, and checks the systemd unit and
// the GitHub workflows. It installs the deb only in a scratch root, and publishes nothing.
// Package docs runs the tutorial with the installed deb.
//
// The tests have the build tag deploy and need Linux with dpkg-deb and systemd-analyze. Run them
// with make release-test.
package release
