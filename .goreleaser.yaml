# What "make dist" builds and "make release" publishes. deploy/image/build.sh adds the image.
version: 2
project_name: weir

# "make dist" needs no tag. The deb of a candidate gets the version 1.2.3~rc.1, which sorts before 1.2.3.
snapshot:
  version_template: "{{ .Env.PACKAGE_VERSION }}"

# The flags are those of "make build".
builds:
  - id: weir
    main: ./cmd/weir
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ .Env.VERSION }} -X main.commit={{ .Env.COMMIT }}"]

archives:
  - formats: [tar.gz]
    files: [LICENSE, README.md, CHANGELOG.md, deploy/systemd/weir@.service]

nfpms:
  - formats: [deb]
    file_name_template: "{{ .ConventionalFileName }}"
    description: Stateful stream processor for Kafka with exactly-once semantics
    homepage: https://github.com/weirstream/weir
    maintainer: The Weir project
    license: Apache-2.0
    section: net
    dependencies: [passwd]
    recommends: [ca-certificates]
    contents:
      - {src: deploy/systemd/weir@.service, dst: /lib/systemd/system/weir@.service, file_info: {mode: 0644}}
      - {src: LICENSE, dst: /usr/share/doc/weir/copyright, file_info: {mode: 0644}}
      - {dst: /etc/weir, type: dir, file_info: {mode: 0750}}
      - {dst: /var/lib/weir, type: dir, file_info: {mode: 0750}}
    scripts:
      postinstall: deploy/systemd/postinst
      preremove: deploy/systemd/prerm
      postremove: deploy/systemd/postrm

sboms:
  - artifacts: archive
    args: [$artifact, --output, spdx-json=$document]
    env: [SYFT_CHECK_FOR_APP_UPDATE=false]

checksum:
  name_template: checksums.txt

# CHANGELOG.md is written by hand. A maintainer adds the notes to the draft and publishes it.
changelog:
  disable: true
release:
  draft: true
  replace_existing_draft: true
  prerelease: auto
