# Removes one safety rule of the operator at a time, and expects the simulation to notice.
name: mutants
on:
  workflow_call:
  push:
    branches: [main]
  pull_request:
    paths: [operator/**, testing/simulation/**, testing/mutants/**]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci && npm run test:mutants
