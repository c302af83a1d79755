name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write # to create the release
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # make takes the version from the tag.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false # Published binaries are built from source only.
      - uses: mamba-org/setup-micromamba@v2 # for syft and cosign
        with:
          micromamba-binary-path: /home/runner/.local/bin/micromamba
          init-shell: none
      # This step fails if the secrets are missing, so there is no unsigned release.
      - run: make packages SIGNING_KEY=env://COSIGN_PRIVATE_KEY
        env:
          COSIGN_PRIVATE_KEY: ${{ secrets.COSIGN_PRIVATE_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --draft --verify-tag \
            --title "Brigade ${GITHUB_REF_NAME#v}" --notes "See CHANGELOG.md for the changes."
