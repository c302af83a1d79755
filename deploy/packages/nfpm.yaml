# Contents of the deb and rpm packages. `make packages` sets the variables. STAGE contains the binary,
# the generated files (unit, man pages and shell completions), and the manual with the files that it links to.
name: brigade
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: semver
section: net
priority: optional
maintainer: The authors of Brigade <brigade@localhost>
description: |
  Copies objects between object stores and file systems, and verifies every copy.
  Runs on a single machine or as a cluster that shares the work.
homepage: https://github.com/bucketbrigade/brigade
license: Apache-2.0
recommends: [ca-certificates]
contents:
  - {src: "${STAGE}/brigade", dst: /usr/bin/brigade, file_info: {mode: 0755}, expand: true}
  - {src: "${STAGE}/brigade.service", dst: /usr/lib/systemd/system/brigade.service, file_info: {mode: 0644}, expand: true}
  - {src: deploy/brigade.sysusers, dst: /usr/lib/sysusers.d/brigade.conf, file_info: {mode: 0644}}
  - {src: deploy/file-server.conf, dst: /usr/share/brigade/file-server.conf, file_info: {mode: 0644}}
  - {src: deploy/node.yaml, dst: /etc/brigade/node.yaml, type: config|noreplace, file_info: {mode: 0644}}
  - {src: deploy/node.env, dst: /etc/brigade/node.env, type: config|noreplace, file_info: {mode: 0600}}
  - {src: "${STAGE}/man/*.1", dst: /usr/share/man/man1/, file_info: {mode: 0644}, expand: true}
  - {src: "${STAGE}/completion/bash", dst: /usr/share/bash-completion/completions/brigade, file_info: {mode: 0644}, expand: true}
  - {src: "${STAGE}/completion/fish", dst: /usr/share/fish/vendor_completions.d/brigade.fish, file_info: {mode: 0644}, expand: true}
  - {src: "${STAGE}/completion/zsh", dst: /usr/share/zsh/vendor-completions/_brigade, file_info: {mode: 0644}, expand: true, packager: deb}
  - {src: "${STAGE}/completion/zsh", dst: /usr/share/zsh/site-functions/_brigade, file_info: {mode: 0644}, expand: true, packager: rpm}
  - {src: "deploy/oldtools/*", dst: /usr/share/brigade/oldtools/, file_info: {mode: 0755}}
  - {src: "deploy/haproxy/haproxy-switch*", dst: /usr/share/brigade/haproxy/, file_info: {mode: 0755}}
  - {src: "deploy/haproxy/*.*", dst: /usr/share/brigade/haproxy/, file_info: {mode: 0644}}
  - {src: "${STAGE}/manual/", dst: /usr/share/doc/brigade, file_info: {mode: 0644}, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/brigade/copyright, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/packages/postinstall.sh
  preremove: deploy/packages/preremove.sh
  postremove: deploy/packages/postremove.sh
