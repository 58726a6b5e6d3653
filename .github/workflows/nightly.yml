name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false} # the live rolls build the releases
      - uses: actions/setup-go@v5
        with: {go-version: "1.27", check-latest: true}
      - uses: actions/setup-java@v4
        with: {distribution: temurin, java-version: "25"}
      - name: Install Maven 3.10, which the programs for Flink require
        run: |
          mvn -q -B dependency:copy -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory="$RUNNER_TEMP"
          tar -xzf "$RUNNER_TEMP/apache-maven-3.10.3-bin.tar.gz" -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >>"$GITHUB_PATH"
      - uses: actions/setup-python@v5
        with: {python-version: "3.15"}
      - uses: actions/setup-node@v4
        with: {node-version: "26"}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      # Some tests mount file systems, filter packets or install the deb, which needs root.
      - run: sudo --preserve-env env "PATH=$PATH" make release-check LONG=1 RAPID_SEED=0
