# A tag vX.Y.Z becomes a draft release. CONTRIBUTING.md describes the variables and the secret.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  release:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # creates the draft
      packages: write # pushes the image, if the registry is GitHub's
    env:
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: "1.27", check-latest: true, cache: false}
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      - name: Log in to the registry
        if: vars.IMAGE != ''
        env:
          USERNAME: ${{ vars.REGISTRY_USER || github.actor }}
          PASSWORD: ${{ vars.REGISTRY_USER == '' && github.token || secrets.REGISTRY_TOKEN }}
        run: |
          crane=$(tests/tools/install.sh crane)
          printenv PASSWORD | "$crane" auth login "${IMAGE%%/*}" --username "$USERNAME" --password-stdin
      - run: make release
        env:
          GITHUB_TOKEN: ${{ github.token }}
