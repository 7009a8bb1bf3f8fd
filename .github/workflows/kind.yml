# Runs the README's lines for Kubernetes as they are printed, on a cluster whose network policies are enforced.
name: kind
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: go install sigs.k8s.io/kind@v0.33.0 && npm ci
      - run: |
          sed -n '/^## On Kubernetes/,/^## /p' README.md | sed -n '/^```sh/,/^```/p' | grep -v '^```' > "$RUNNER_TEMP/lines.sh"
          bash -ex "$RUNNER_TEMP/lines.sh"
      - run: curl --fail --retry 10 --retry-all-errors localhost:8000/api/property
      - name: Only pods that need MySQL reach it
        run: |
          if kubectl -n holdfast exec deployment/edge -- timeout 5 bash -c 'exec 3<>/dev/tcp/mysql-primary/3306'; then exit 1; fi
          kubectl -n holdfast exec deployment/web -- timeout 5 node -e 'require("net").connect(3306, "mysql-primary", () => process.exit(0))'
      - if: failure()
        run: kubectl -n holdfast get pods,events
