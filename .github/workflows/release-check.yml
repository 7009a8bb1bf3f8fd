# The rows of the release check that need no Kubernetes cluster, except for the timed, benchmark and production rows, which
# need an idle machine.
name: release-check
on:
  workflow_call:
  workflow_dispatch:
  schedule:
    - cron: '17 2 * * 1'
permissions:
  contents: read
jobs:
  local:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: drills, rows: '^local/drill/' }
          - { name: suites, rows: '^local/(drills|testing)/' }
          - { name: programs, rows: '^local/(?!drill/|drills/|testing/|timed/|benchmark/|production/)' }
    runs-on: ubuntu-24.04
    # The drills mount file systems, and create namespaces and cgroups.
    container:
      image: node:26-bookworm
      options: --privileged --volume /dev:/dev
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: '25'
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: ./.github/actions/debian
      - uses: ./.github/actions/gcc
      # The builds of actions/setup-python need a newer C library than this container has.
      - run: |
          micromamba create -q -y -p "$RUNNER_TEMP/python" -c conda-forge python=3.15 pip
          ln -s "$RUNNER_TEMP/python/bin/python3" /usr/local/bin/python3
      - env:
          ROWS: ${{ matrix.rows }}
        run: npm ci && npm run release-check -- --no-cluster "$ROWS"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: release-check-${{ matrix.name }}
          path: drill-reports
