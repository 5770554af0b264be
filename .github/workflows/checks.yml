# Not run: this workflow has never run on GitHub. Only actionlint has checked it.
# It only calls the scripts in .ci, so that a developer can repeat each result. See CONTRIBUTING.md.
name: checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      part:
        description: A part of .ci/long, a group such as random, or a pattern such as drill-*
        required: true

permissions:
  contents: read

env:
  # The lints and the check of the API depend on the version.
  RUSTUP_TOOLCHAIN: 1.95.0

jobs:
  checks:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with:
          # Some checks compare with released commits.
          fetch-depth: 0
          persist-credentials: false
      - if: ${{ !inputs.part }}
        run: .ci/run
        timeout-minutes: 60
      - if: ${{ !inputs.part }}
        run: .ci/long released
      - if: ${{ inputs.part }}
        run: .ci/long "$PART"
        env:
          PART: ${{ inputs.part }}
