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
      image: node:24-bookworm
      options: --privileged --volume /dev:/dev
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: ./.github/actions/debian
      - run: apt-get install -y --no-install-recommends default-jdk-headless maven python3-venv
      - env:
          ROWS: ${{ matrix.rows }}
        run: npm ci && npm run release-check -- --no-cluster "$ROWS"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: release-check-${{ matrix.name }}
          path: drill-reports
