# Runs the README's lines for Kubernetes as they are printed, on a cluster whose network policies are enforced.
# Then it checks the policies, and deletes the primary under load.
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
    timeout-minutes: 40
    defaults:
      run:
        # With pipefail, unlike the default.
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - name: Prepare the host for kind
        run: |
          # The host's profile for mysqld would also apply inside pods.
          if sudo grep -q '^/usr/sbin/mysqld ' /sys/kernel/security/apparmor/profiles; then
            sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.mysqld
          fi
          sudo sysctl fs.inotify.max_user_instances=512 fs.inotify.max_user_watches=524288
      - run: go install sigs.k8s.io/kind@v0.33.0 && npm ci
      - run: |
          # shellcheck disable=SC2016 # the backticks are those of Markdown
          sed -n '/^## On Kubernetes/,/^## /p' README.md | sed -n '/^```sh/,/^```/p' | grep -v '^```' > "$RUNNER_TEMP/lines.sh"
          grep -q 'kubectl apply' "$RUNNER_TEMP/lines.sh"
          bash -ex "$RUNNER_TEMP/lines.sh"
      - run: curl --fail --retry 10 --retry-all-errors localhost:8000/api/property
      - run: kubectl -n holdfast wait --for=condition=Ready pods --all --timeout=600s
      - name: Only pods that need MySQL reach it
        run: |
          # By address, so that a failed lookup cannot pass for a blocked connection.
          address=$(kubectl -n holdfast get service mysql-primary -o 'jsonpath={.spec.clusterIP}')
          # Prints the exit code in the pod: 0 for a connection, and 124 when its packets are dropped.
          attempt() {
            kubectl -n holdfast exec "deployment/$1" -c "$1" -- bash -c "timeout 5 bash -c 'exec 3<>/dev/tcp/$address/3306'; echo \$?"
          }
          web=$(attempt web)
          edge=$(attempt edge)
          echo "web: $web, edge: $edge"
          [[ $web = 0 && $edge = 124 ]]
      - name: Deleting the primary under load fails no request and loses no write
        run: >-
          npx holdfast drill --target kubernetes --url http://127.0.0.1:8000,http://127.0.0.1:8001
          --slack 8 --slowdown 5 pod-delete-mysql-primary
      - if: failure()
        run: |
          kubectl -n holdfast get pods,events -o wide
          kubectl -n holdfast logs -l app.kubernetes.io/name=holdfast --all-containers --prefix --ignore-errors --tail=50
