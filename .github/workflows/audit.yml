# Reports known vulnerabilities in the dependencies that users install.
name: audit
on:
  workflow_call:
  pull_request:
    paths: [package-lock.json]
  schedule:
    - cron: '43 5 * * *'
permissions:
  contents: read
jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm audit --omit=dev
