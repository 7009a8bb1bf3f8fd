name: Prepare a Debian container
description: Installs what .ci/run expects of a machine. It uses micromamba to install MySQL 8.4.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update
        apt-get install -y --no-install-recommends e2fsprogs iproute2 procps
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
