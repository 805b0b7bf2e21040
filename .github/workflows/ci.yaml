# Runs every stage of .ci/run as a job of its own: in its short form for a push, and in full for the nightly and the release
# workflow. The output of a job that fails ends with the command that repeats it on your machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      deep:
        description: Run every stage in full, with fresh seeds.
        type: boolean
        default: false
      go-version:
        description: The Go version to test with. By default, the one that builds releases.
        type: string
        default: ""

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}-${{ inputs.go-version }}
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
          if [ "$DEEP" = true ]; then
            .ci/run parts | sed 's/^/deep /'
          else
            .ci/run list | cut -d' ' -f1
            echo race # It does not fit into the short run on one machine, but here each stage has its own.
          fi > "$RUNNER_TEMP/stages"
          stages=$(jq --raw-input --null-input --compact-output '[inputs]' "$RUNNER_TEMP/stages")
          echo "stages=$stages" >> "$GITHUB_OUTPUT"
        env:
          DEEP: ${{ inputs.deep }}

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 330 # Each stage has a shorter limit of its own.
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
          go-version: ${{ inputs.go-version || '1.27.x' }}
          check-latest: true # The stage "advisories" must check the standard library that a release gets.
          cache: false # All jobs would share one key, although they compile with different flags.
      - uses: mamba-org/setup-micromamba@v3 # Without it, a stage compiles its tools from source.
        with:
          init-shell: none
          post-cleanup: none
      # As root, a stage installs its Debian packages, and the tests that need namespaces are not skipped.
      - run: xargs sudo env "PATH=$PATH" CI=true .ci/run <<< "$STAGE" 2>&1 | tee "$RUNNER_TEMP/log"
        env:
          STAGE: ${{ matrix.stage }}
      # A job whose stage was skipped is green, so each skip becomes a warning on the page of the run.
      - name: Report what was skipped
        run: |
          sed -n '/^== summary/,$s/^ *SKIPPED: /::warning title=SKIPPED::/p' "$RUNNER_TEMP/log"
      - uses: actions/upload-artifact@v7
        if: always() && endsWith(matrix.stage, 'drills')
        with:
          name: drills${{ inputs.go-version }}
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
