name: Set up kind
description: Installs Node, kind, kubectl and Helm, and prepares the host. Docker comes with the runner.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-go@v6
      with:
        go-version: stable
        cache: false
    - uses: azure/setup-kubectl@v4
    - uses: azure/setup-helm@v4
    - shell: bash
      run: |
        go install sigs.k8s.io/kind@v0.33.0
        # The host's profile for mysqld would also apply inside pods.
        if sudo grep -q '^/usr/sbin/mysqld ' /sys/kernel/security/apparmor/profiles; then
          sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.mysqld
        fi
        sudo sysctl fs.inotify.max_user_instances=512 fs.inotify.max_user_watches=524288
