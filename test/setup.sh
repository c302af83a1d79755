#!/usr/bin/env bash
# Prepares a machine for the Makefile's targets.
#
#   setup.sh go        checks the version of Go
#   setup.sh npm DIR   installs the JavaScript packages pinned in test/tools/DIR into bin/tools/DIR
#   setup.sh conda PACKAGE PROGRAM [NAME]
#                      copies a program from conda-forge to bin/tools; fails without micromamba
#   setup.sh install [build | core | all]
#                      installs the Debian packages for make test, those for CI, or by default every one
#                      that the tests can use (run it as root)
set -euo pipefail
cd "$(dirname "$0")/.."

die() { echo "brigade: $*" >&2; exit 1; }

check_go() {
  local advice="get 1.21 or newer from https://go.dev/dl; it downloads the toolchain that Brigade needs"
  command -v go >/dev/null || die "Go is not installed: $advice"
  # In older releases, "go env" fails inside a module that requires a newer Go.
  local version
  version=$(GOTOOLCHAIN=local go version | awk '{print $3}')
  [[ $version =~ ^go1\.([0-9]+) ]] || return 0 # a development build
  ((BASH_REMATCH[1] >= 21)) || die "$version is too old: $advice"
}

install_npm() {
  local from=test/tools/$1 to=bin/tools/$1
  cmp -s "$from/package-lock.json" "$to/installed" && return 0
  command -v npm >/dev/null || die "npm is not installed: run test/setup.sh install as root"
  echo "installing the JavaScript packages of $from (once; up to a minute)"
  mkdir -p "$to"
  cp "$from/package.json" "$from/package-lock.json" "$from/.npmrc" "$to/"
  (cd "$to" && npm ci --ignore-scripts --omit=dev --no-audit --no-fund --loglevel=error)
  cp "$from/package-lock.json" "$to/installed"
}

install_conda() {
  command -v micromamba >/dev/null || return 1
  echo "installing $1 from conda-forge (once)"
  mkdir -p bin/tools
  local prefix=$PWD/bin/tools/conda-${3:-$2}
  rm -rf "$prefix"
  # Only the program is kept, so it must not need any other package.
  micromamba create --yes --quiet --no-deps --prefix "$prefix" --override-channels --channel conda-forge "$1" >/dev/null
  cp "$prefix/bin/$2" "bin/tools/${3:-$2}"
  rm -rf "$prefix"
}

# Each line has a program, the Debian package that provides it, and what the tests use it for.
programs() {
  cat <<'END'
git                     git                     builds of the released versions
make                    make
END
  [[ $suite != build ]] || return 0
  cat <<'END'
gcc                     gcc                     the race detector, and a library for the NAS tests' guest
node                    nodejs                  TypeScript, Azurite and the vendors' SDKs
npm                     npm                     TypeScript, Azurite and the vendors' SDKs
rsync                   rsync                   checking a copy of hard links, xattrs and ACLs
setfacl                 acl                     ACLs
setfattr                attr                    extended attributes
chromium                chromium                the web UI
ip                      iproute2                network namespaces
nft                     nftables                network faults
strace                  strace                  system call faults and counts
mkfs.ext4               e2fsprogs               power loss
mkfs.xfs                xfsprogs                power loss
losetup                 mount                   disk images
lowntfs-3g              ntfs-3g                 a destination that ignores case
systemd-analyze         systemd                 the service unit
bindfs                  bindfs                  FUSE mounts that nodes share or do not share
linux.uml               user-mode-linux         the guest with real NFS and SMB mounts
modprobe                kmod                    that guest's modules
rpc.nfsd                nfs-kernel-server       that guest's NFS server
smbd                    samba                   that guest's SMB server
mount.cifs              cifs-utils              that guest's SMB mounts
shellcheck              shellcheck              the shell scripts
mypy                    mypy                    the types of ts.py
pyflakes3               pyflakes3               the linter of ts.py
END
  [[ $suite != core ]] || return 0
  cat <<'END'
curl                    curl                    the examples in docs/reference/api.md
jq                      jq                      the examples in docs/reference/api.md
nginx                   nginx-light             URL lists
wget                    wget                    the requests for a URL list
aria2c                  aria2                   the requests for its input files
rclone                  rclone                  the command lines in docs/guides/from-rclone.md
aws                     awscli                  the meaning of its patterns
exim4                   exim4-daemon-light      email
prometheus              prometheus              metrics and alert rules
prometheus-alertmanager prometheus-alertmanager alerts
sshd                    openssh-server          brigade deploy
mandoc                  mandoc                  the manual pages
ceph-mon                ceph-mon                Ceph
ceph-osd                ceph-osd                Ceph
radosgw                 radosgw                 Ceph's S3 gateway
swift-proxy-server      swift-proxy             Swift
swift-account-server    swift-account           Swift
swift-container-server  swift-container         Swift
swift-object-server     swift-object            Swift
memcached               memcached               Swift
wine                    wine                    the Windows build
haproxy                 haproxy                 the gate in deploy/haproxy
socat                   socat                   the gate in deploy/haproxy
restic                  restic                  an application that is migrated
s3fs                    s3fs                    an application that is migrated
s3cmd                   s3cmd                   an application that is migrated
docker-registry         docker-registry         an application that is migrated
skopeo                  skopeo                  the registry's client
pgbackrest              pgbackrest              an application that is migrated
END
}

missing_packages() {
  local program package
  while read -r program package _; do
    PATH=$PATH:/usr/sbin:/sbin command -v "$program" >/dev/null || echo "$package"
  done < <(programs)
  [[ -e /etc/ssl/certs/ca-certificates.crt ]] || echo ca-certificates
  [[ $suite != build ]] || return 0
  compgen -G '/usr/lib/*/samba/vfs/acl_xattr.so' >/dev/null || echo samba-vfs-modules
  [[ -e /usr/include/stdlib.h ]] || echo libc6-dev
  /usr/bin/python3 -c 'import aiosmtpd' 2>/dev/null || python3 -c 'import aiosmtpd' 2>/dev/null || echo python3-aiosmtpd
  [[ $suite != core ]] || return 0
  # PostgreSQL, which pgBackRest backs up, is not on PATH.
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || echo postgresql
}

install_packages() {
  local suite=$1 packages package policy=/usr/sbin/policy-rc.d
  [[ $suite =~ ^(build|core|all)$ ]] || die "unknown set of packages $suite: expected build, core or all"
  mapfile -t packages < <(missing_packages)
  ((${#packages[@]})) || return 0
  command -v apt-get >/dev/null || die "this is not a Debian system: install the equivalents of ${packages[*]}"
  [[ $(id -u) == 0 ]] || die "run this as root to install ${packages[*]}"

  # The tests start their own servers, so stop Debian from starting them now or at boot.
  if [[ ! -e $policy ]]; then
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
  fi
  echo "installing ${packages[*]}"
  apt-get update -qq >/dev/null
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
  for package in "${packages[@]}"; do
    case $package in
      nginx-light) disable nginx ;;
      exim4-daemon-light) disable exim4 ;;
      openssh-server) disable ssh ;;
      nfs-kernel-server) disable nfs-server; disable rpcbind.socket; disable rpcbind ;;
      samba) disable smbd; disable nmbd; disable samba-ad-dc ;;
      prometheus | prometheus-alertmanager | memcached | swift-*) disable "$package" ;;
      haproxy | docker-registry | postgresql) disable "$package" ;;
    esac
  done
}

disable() {
  [[ ! -d /run/systemd/system ]] || systemctl disable --quiet "$1" || true
}

case ${1:-} in
  go) check_go ;;
  npm) install_npm "$2" ;;
  conda) install_conda "${@:2}" ;;
  install) install_packages "${2:-all}" ;;
  *) die "usage: setup.sh go | npm DIR | conda PACKAGE PROGRAM [NAME] | install [build | core | all]" ;;
esac
