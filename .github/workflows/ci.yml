name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: "1.27", check-latest: true}
      - uses: actions/setup-java@v4
        with: {distribution: temurin, java-version: "25"}
      - uses: actions/setup-python@v5
        with: {python-version: "3.15"}
      - uses: actions/setup-node@v4
        with: {node-version: "26"}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      # .ci/run lists the make targets. Some tests mount file systems, which needs root.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: "1.27", check-latest: true}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      - run: make compose-test COMPOSE_ENGINE=docker
