#!/bin/bash
# Usage: service.sh OLD NEW
# Becomes the systemd of a machine that has the package installed, and the directories OLD and NEW as /mnt/old and
# /mnt/new. It must be the first process in new PID and mount namespaces.
set -e
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/etc/{upper,work}
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work etc /etc
for dir in /etc/systemd/system /usr/local/bin /usr/share /var/lib /var/cache /var/log; do
  mount -t tmpfs -o mode=755 tmpfs $dir
done
install /mnt/brigade /usr/local/bin/
install -D -m 644 -t /usr/share/brigade /mnt/deploy/file-server.conf
install -D -m 644 -t /etc/brigade /mnt/deploy/node.yaml
install -m 644 /mnt/deploy/brigade.service /etc/systemd/system/
systemd-sysusers /mnt/deploy/brigade.sysusers
for target in sysinit basic shutdown remote-fs; do
  printf '[Unit]\nDefaultDependencies=no\n' >/etc/systemd/system/$target.target
done
# This stands for a share that takes a while to mount.
printf '[Unit]\nBefore=remote-fs.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n' \
  '/bin/sh -c "sleep 1; touch /run/mounted"' >/etc/systemd/system/share.service
echo Wants=share.service >>/etc/systemd/system/remote-fs.target

mount -t tmpfs -o mode=755 tmpfs /mnt
mount --mkdir --bind "$1" /mnt/old
mount --mkdir --bind "$2" /mnt/new
# Only the units above are loaded.
export container=test SYSTEMD_UNIT_PATH=/etc/systemd/system
for name in GENERATOR ENVIRONMENT_GENERATOR; do
  export "SYSTEMD_${name}_PATH=/run/none"
done
exec /lib/systemd/systemd --unit=brigade.service --show-status=no --log-target=null --default-standard-output=null
