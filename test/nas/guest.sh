#!/bin/bash
# The first process of the guest; see doc.go. The kernel passes JOB, a directory of the host.
# The host's root is the guest's, read-only. /mnt shows it again, so that the results can be written.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 HOME=/run
mount -t proc proc /proc
mount -t hostfs -o "$JOB" job /mnt
exec >/mnt/output 2>&1 </dev/null

prepare() {
  mount -t sysfs sys /sys
  mount -t devtmpfs dev /dev 2>/dev/null || true # The kernel may have mounted it.
  for dir in /run /tmp /srv /var/lib /var/cache /var/log; do
    mount -t tmpfs -o mode=755 tmpfs $dir
  done
  mkdir -p /run/{lib,rpcbind,samba} /var/lib/nfs/{sm,sm.bak,v4recovery} /var/lib/samba/private /var/{cache,log}/samba /srv/{old,new}
  ln -s /usr/lib/uml/modules /run/lib/modules
  # The kernel loads its modules on demand.
  printf '#!/bin/sh\nexec /sbin/modprobe -d /run "$@"\n' >/run/modprobe
  chmod +x /run/modprobe
  echo /run/modprobe >/proc/sys/kernel/modprobe
  /run/modprobe -qa loop nfsd cifs || true # They may be built in.
  mount -t ext4 /dev/ubda /srv/old
  mount -t ext4 /dev/ubdb /srv/new
  hostname localhost
  ip link set lo up
  ip addr add 10.9.0.1/32 dev lo
  ip addr add 10.9.0.2/32 dev lo
}

serve_nfs() {
  touch /var/lib/nfs/{etab,rmtab}
  mount -t nfsd nfsd /proc/fs/nfsd
  rpcbind
  rpc.statd --no-notify
  rpc.mountd 2>/dev/null # It complains that there is no IPv6.
  # NFSv4 paths start at the export with fsid=0.
  exportfs -i -o rw,no_root_squash,no_subtree_check,crossmnt,fsid=0 10.9.0.0/24:/srv
  rpc.nfsd --grace-time 10 8
  echo Y >/proc/fs/nfsd/v4_end_grace || true # There is no grace period without clients.
}

serve_smb() {
  cat >/run/smb.conf <<END
[global]
server role = standalone server
load printers = no
disable spoolss = yes
smb ports = 445
read only = no
mangled names = no
vfs objects = acl_xattr
[old]
path = /srv/old
[new]
path = /srv/new
# This share keeps only what a POSIX ACL can express.
[posix]
path = /srv/new
vfs objects =
END
  printf 'test\ntest\n' | smbpasswd -c /run/smb.conf -s -a root >/dev/null
  smbd -D -s /run/smb.conf
}

(
  set -e
  prepare
  serve_nfs
  serve_smb
  cd /tmp
  bash /mnt/command
)
echo $? >/mnt/status
echo o >/proc/sysrq-trigger
sleep 60
