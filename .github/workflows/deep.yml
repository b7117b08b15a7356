# The deep tier, with a job for each part of test/deep.mk.
name: Deep

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          parts=$(make -s deep-names | jq --raw-input --null-input --compact-output '[inputs]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # earlier releases are built from the history
          persist-credentials: false
      - uses: ./.github/actions/setup
      # Some parts mount file systems or make network namespaces.
      - run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" CHROMIUM=google-chrome make deep NAME="$PART"
        env:
          PART: ${{ matrix.part }}
