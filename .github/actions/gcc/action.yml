name: Install GCC 16 as cc
description: The preloaded libraries are C23, which the GCC of Debian 12 cannot compile. Needs the debian action, for micromamba.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        micromamba create -q -y -p "$RUNNER_TEMP/gcc" -c conda-forge gcc=16
        # The libraries must be built against Debian's C library, not conda-forge's.
        printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$RUNNER_TEMP/gcc/bin/gcc" >/usr/local/bin/cc
        chmod +x /usr/local/bin/cc
