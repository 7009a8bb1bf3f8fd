name: ci
on:
  workflow_call:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    # The tests are developed on Debian. The power loss tests mount file systems, and others create namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --volume /dev:/dev
    # Longer than the limit in .ci/run, which reports the tests that hang.
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests check out earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/debian
      - uses: ./.github/actions/gcc
      # cluster.yml runs the cluster tests.
      - run: .ci/run --no-cluster
