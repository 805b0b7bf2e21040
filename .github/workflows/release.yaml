# Publishes a release for a tag such as v0.1.0, after the deep run of CI has passed on it.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yaml
    with:
      deep: true

  publish:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the changelog has this version
        run: |
          version=${GITHUB_REF_NAME#v}
          grep --line-regexp --fixed-strings "## ${version%%-*}" CHANGELOG.md
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true # A release gets the latest security fixes of Go.
          cache: false
      - uses: actions/setup-node@v6 # It builds the TypeScript client, and the runner's own Node.js is too old.
        with:
          node-version: 26
      # This job can write to the repository, so it uses no action of a third party. It compiles the tools from source, in
      # the versions that CI pins.
      - name: Install goreleaser and syft
        run: |
          source .ci/install.sh
          for name in goreleaser syft; do
            tool "$name"
            dirname "$(command -v "$name")" >> "$GITHUB_PATH"
          done
      - name: Install the tools that build the wheel
        run: |
          source .ci/install.sh
          python_tools
          dirname "$(command -v python3)" >> "$GITHUB_PATH"
      - run: goreleaser release --clean
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}

  registry:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
      id-token: write # cosign exchanges this token for a certificate.
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      # This job can sign in the name of the project, so it uses no action of a third party either. The runner has docker and helm.
      - name: Install cosign
        run: |
          source .ci/install.sh
          tool cosign
          dirname "$(command -v cosign)" >> "$GITHUB_PATH"
      - name: Log in to ghcr.io
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
        env:
          TOKEN: ${{ secrets.GITHUB_TOKEN }}
      - name: Publish and sign the image and the chart
        run: |
          docker buildx create --driver docker-container --use
          deploy/release/publish.sh "$GITHUB_REF_NAME"
