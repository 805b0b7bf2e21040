# Runs every stage of .ci/run as a job of its own. To repeat a job on your machine: .ci/run STAGE
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash # with pipefail

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          stages=$(.ci/run list | awk '$2 ~ /^[0-9]+$/ { print $1 }' | jq --raw-input --null-input --compact-output '[inputs]')
          echo "stages=$stages" >> "$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 75 # Each stage has a shorter limit of its own.
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The linter and the upgrade tests need earlier commits.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          cache: false # All jobs would share one key, although they compile with different flags.
      - uses: mamba-org/setup-micromamba@v2 # Without it, a stage compiles its tools from source.
        with:
          init-shell: none
          post-cleanup: none
      # As root, a stage installs its Debian packages, and the tests that need namespaces are not skipped.
      - run: sudo env "PATH=$PATH" CI=true .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
      - uses: actions/upload-artifact@v4
        if: always() && matrix.stage == 'drills'
        with:
          name: drills
          path: dist/drills/*.xml

  # A rule for the branch can require this job, whose name stays the same when the stages change.
  passed:
    if: always()
    needs: stage
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: test "$RESULT" = success
        env:
          RESULT: ${{ needs.stage.result }}
