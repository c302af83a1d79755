// Package nas tests Brigade on real NFS and SMB mounts.
//
// The test boots a guest with Debian's user-mode-linux, which needs neither KVM nor root, and runs itself
// again inside. The guest has Linux's own clients, its NFS server and Samba, and no network card. The
// server has two addresses and two disks, /srv/old and /srv/new. Brigade uses only the mounts, and the tests
// judge the result on those disks, so that no client's cache can hide a fault.
package nas
