# A GitHub Actions workflow that runs Tidal's drills and one of your own, and keeps the reports of each. Copy it to
# .github/workflows/tidal-drills.yaml in your repository, and set TIDAL_VERSION to the version that you run. Copy
# drills/leader-dies.yaml, which is beside it, to drills/ in your repository, and adapt that to your application.
#
# By default, the drills start a cluster on the runner. To run them on your own cluster, whose members have
# drills.enabled: true, set the repository variable TIDAL_ENDPOINTS to the URLs of its members, separated by commas, and the
# secret TIDAL_KEY to an API key with the read, write and operate roles. If the cluster has a private CA, such as the one that
# "tidalctl init" creates, set the variable TIDAL_CA to the contents of its ca.pem. The runner must be able to reach every member.
name: Tidal drills

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency: tidal-drills # Two drills at once could cost a cluster its majority.

env:
  TIDAL_VERSION: 0.8.0

jobs:
  drills:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      # No release is published yet. Until then, check out your copy of Tidal here and run "go install ./cmd/..." in it.
      - name: Install Tidal
        working-directory: ${{ runner.temp }}
        run: |
          release=https://github.com/tidaldb/tidal/releases/download/v$TIDAL_VERSION
          name=tidal_${TIDAL_VERSION}_linux_$(dpkg --print-architecture)
          curl --fail --silent --show-error --location --remote-name-all "$release/$name.tar.gz" "$release/checksums.txt"
          sha256sum --check --ignore-missing checksums.txt
          tar -xzf "$name.tar.gz"
          echo "$PWD/$name" >> "$GITHUB_PATH"

      - name: Run the drills on a cluster on the runner
        if: vars.TIDAL_ENDPOINTS == ''
        run: tidalctl drill run all --local --report reports

      - name: Run the drills on your cluster
        if: vars.TIDAL_ENDPOINTS != ''
        env:
          TIDALCTL_ENDPOINTS: ${{ vars.TIDAL_ENDPOINTS }}
          TIDALCTL_TOKEN_FILE: ${{ runner.temp }}/tidal.key
          TIDAL_KEY: ${{ secrets.TIDAL_KEY }}
          TIDAL_CA: ${{ vars.TIDAL_CA }}
        # To include rolling-restart, name the command that restarts a member with --exec.
        run: |
          (umask 077 && printenv TIDAL_KEY > "$TIDALCTL_TOKEN_FILE")
          if [ -n "$TIDAL_CA" ]; then
            export TIDALCTL_CA_FILE=$RUNNER_TEMP/tidal-ca.pem
            printenv TIDAL_CA > "$TIDALCTL_CA_FILE"
          fi
          tidalctl drill run leader-loss minority-cut one-way-cut slow-link reseed --yes --report reports

      - name: Run your own drill on a cluster on the runner
        if: ${{ !cancelled() }}
        run: tidalctl drill run drills/leader-dies.yaml --local --report reports

      - name: Show the verdicts in the summary of the job
        if: always()
        run: cat reports/*.md >> "$GITHUB_STEP_SUMMARY"

      - name: Keep the reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: tidal-drills
          path: reports/
