# Runs `.ci/run deep` every night: each stage in full, with fresh seeds, all mutants and all fuzz targets.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yaml
    with:
      deep: true

  # New users install the latest Go, which may be newer than the one that builds releases.
  latest-go:
    uses: ./.github/workflows/ci.yaml
    with:
      deep: true
      go-version: stable
