# deb.sh FOLDER PACKAGE: installs a package in a root of its own, runs its node as the unit does, has it copy a file, and removes it again.
# The root is this machine's, seen through a file system in memory that takes all changes; `unshare` keeps the mounts to this script.
set -eu
mount -t tmpfs tmpfs "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
mount --rbind /dev "$1/root/dev"
mount -t proc proc "$1/root/proc"
cp "$2" "$1/root/brigade.deb"
exec chroot "$1/root" sh -eu <<'INSIDE'
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
fail() { echo "$*" >&2; cat /node.log >&2 || true; exit 1; }
rm -rf /etc/brigade /var/lib/brigade /var/lib/brigade.key # This root must not inherit a node of the machine.
rm -f /var/lib/man-db/auto-update # Otherwise dpkg has all manual pages indexed twice, which takes seconds.
dpkg --path-include '/usr/share/doc/*' --install /brigade.deb # Slim container images exclude that directory.
test -s /usr/share/doc/brigade/README.md || fail "no README"
test -s /usr/share/doc/brigade/docs/reference/nodes.md || fail "no manual"
test -s /usr/share/doc/brigade/transfer/DESIGN.md || fail "no design note where the manual links to it"
test -s /usr/share/doc/brigade/docs/../deploy/prometheus/brigade.rules.yml || fail "no alerting rules where the manual links to them"
test -s /usr/share/man/man1/brigade-import.1.gz || test -s /usr/share/man/man1/brigade-import.1 || fail "no manual page"
test -x /usr/share/brigade/haproxy/haproxy-switch -a -s /usr/share/brigade/haproxy/brigade-gate.lua || fail "no gate for HAProxy"
test -s /usr/share/brigade/file-server.conf || fail "no drop-in for file servers"
test -s /usr/share/bash-completion/completions/brigade || fail "no completion"
grep -q '^ExecStart=/usr/bin/brigade node start --config /etc/brigade/node.yaml$' /usr/lib/systemd/system/brigade.service || fail "the unit starts something else"

# As systemd does for StateDirectory= and User=; everything above the folder belongs to root.
install -d -o brigade -g brigade -m 700 /var/lib/brigade
export BRIGADE_DATA=/var/lib/brigade BRIGADE_HTTP=127.0.0.1:0
setpriv --reuid=brigade --regid=brigade --clear-groups --no-new-privs /usr/bin/brigade node start --config /etc/brigade/node.yaml >/node.log 2>&1 &
node=$!
wait_for() { # at most two minutes
  tries=0
  until "$@" >/dev/null 2>&1; do
    kill -0 $node 2>/dev/null && [ $((tries += 1)) -lt 600 ] || fail "timed out waiting for: $*"
    sleep 0.2
  done
}
wait_for brigade ctl status
test -s /var/lib/brigade/own.key || fail "the node has no key where it may write"
nobody() { setpriv --reuid=65534 --regid=65534 --clear-groups env -i HOME=/nonexistent /usr/bin/brigade "$@" 2>&1; }
nobody ctl status | grep "to use the system service's node in /var/lib/brigade, run this command as root" || fail "another user is not told of the service"
nobody ctl status --data /var/lib/brigade | grep "no permission to read .*; run this command as root" || fail "another user is not told what to do"
mkdir -m 755 /source && echo one >/source/a && install -d -o brigade /target
printf 'id: first\nsource: {url: /source/}\ndestination: {url: /target/}\n' >/job.yaml
brigade ctl add /job.yaml
wait_for cmp /source/a /target/a
kill -TERM $node
wait $node || fail "the node ended with $?"

# Root starts a node by hand, first with the package's empty configuration and then with one of its own.
for setting in '' 'name: configured'; do
  echo "$setting" >>/etc/brigade/node.yaml
  brigade ctl start && brigade ctl restart || fail "the node with the configuration '$setting' does not start again"
  brigade ctl status --machine >/machines
  brigade ctl stop
done
grep -q '^configured ' /machines || fail "the node ignores its configuration"

dpkg --remove brigade
! test -e /usr/bin/brigade || fail "the program is still there"
test -s /var/lib/brigade/own.key || fail "the data went with the package"
INSIDE
