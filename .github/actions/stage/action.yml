name: Run a stage
description: Runs one stage of .ci/run with cached modules, packages and tools. It needs Debian and root.

inputs:
  stage:
    description: A target of make, such as test or lint.
    required: true

runs:
  using: composite
  steps:
    # The linters, some servers, and the tools for Kubernetes and for signing, come from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    # Each stage compiles with other flags, so each has its own cache. A cache is never updated, so the
    # key names the commit, and a run starts from the most recent one. Go trims unused entries itself.
    - uses: actions/cache@v4
      with:
        path: |
          /var/cache/brigade-ci/build
          /var/cache/brigade-ci/mod
          /var/cache/brigade-ci/lint
          /var/cache/brigade-ci/released
        key: go-${{ inputs.stage }}-${{ github.sha }}
        restore-keys: go-${{ inputs.stage }}-
    - uses: actions/cache@v4
      with:
        path: /var/cache/brigade-ci/tools
        key: tools-${{ inputs.stage }}-${{ hashFiles('Makefile', 'test/tools/**') }}
    - run: .ci/run "$STAGE"
      shell: bash
      env:
        STAGE: ${{ inputs.stage }}
