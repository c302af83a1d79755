# The remote half of `brigade deploy`. It runs on each host as: sh -c SCRIPT brigade COMMAND ARG...
# Secrets are passed only on standard input.
set -eu
umask 077
PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/bin:/usr/sbin:/bin:/sbin
unset BRIGADE_ADDR BRIGADE_TOKEN_FILE
verb=$1
shift

# runs reports whether the node launched by the start command is running. It excludes zombies, which
# stay in the process table if nothing reaps them.
runs() { # LOGS
  pid=$(cat "$1/node.pid" 2>/dev/null) && kill -0 "$pid" 2>/dev/null && ! grep -qs '^State:[[:space:]]*Z' "/proc/$pid/status"
}

# trusted reports whether a process belongs to root or to the current user. Anyone who can write to
# the data directory could put another process's ID in the lock file.
trusted() { # PID
  case $1 in '' | *[!0-9]*) return 1 ;; esac
  me=$(id -u)
  sed -n 's/^Uid:[[:space:]]*//p' "/proc/$1/status" 2>/dev/null | {
    read -r uids || exit 1
    for uid in $uids; do [ "$uid" = 0 ] || [ "$uid" = "$me" ] || exit 1; done
  }
}

# asker prints the binary to use for querying a node. That is the installed one or, for a node that
# was started by hand, the executable of its process.
asker() { # PROGRAM DATA
  if [ ! -x "$1" ] && pid=$(cat "$2/lock" 2>/dev/null) && trusted "$pid" && tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline" | grep -q ' node start '; then
    echo "/proc/$pid/exe"
  else
    echo "$1"
  fi
}

case $verb in
look) # prints facts about the machine, one per line
  uname -s
  uname -m
  id -u
  if [ "$(id -u)" != 0 ] && command -v sudo >/dev/null && sudo -n true 2>/dev/null; then echo sudo; else echo -; fi
  if [ -d /run/systemd/system ]; then echo systemd; else echo -; fi
  echo "$HOME"
  ;;
self) # prints an ID that is the same for all of a machine's names, but differs between containers
  if [ -r /proc/sys/kernel/random/boot_id ] && net=$(readlink /proc/self/ns/net); then echo "$(cat /proc/sys/kernel/random/boot_id) $net"; fi
  ;;
read) # FILE
  [ ! -e "$1" ] || cat "$1"
  ;;
sum) # FILE
  [ ! -e "$1" ] || sha256sum <"$1"
  ;;
folder) # DIRECTORY MODE
  [ -d "$1" ] || { mkdir -p -m "$2" "$1" && chmod "$2" "$1"; }
  ;;
put) # FILE SIZE MODE OWNER LIKE: replaces a file atomically; an executable is test-run first
  new=$1.new
  trap 'rm -f "$new"' EXIT
  trap 'exit 1' HUP INT TERM
  rm -f "$new"
  (set -C && cat >"$new")
  [ "$(wc -c <"$new")" -eq "$2" ] || { echo "the transfer of $1 was incomplete" >&2; exit 1; }
  [ "$4" = - ] || chown "$4" "$new"
  chmod "$3" "$new"
  [ "$3" != 755 ] || "$new" version >/dev/null
  [ "$5" = - ] || touch -r "$5" "$new"
  mv -f "$new" "$1"
  ;;
keys) # PROGRAM FILE: prints the IDs of the cluster keys in a file
  [ ! -e "$2" ] || "$1" keygen --show "$2"
  ;;
status) # PROGRAM DATA: prints the cluster's nodes, or nothing if no node is running
  [ ! -s "$2/api.addr" ] || "$(asker "$@")" ctl status --machine --json --data "$2"
  ;;
environ) # DATA: prints the environment of the running node
  pid=$(cat "$1/lock") && trusted "$pid" && tr '\0' ' ' <"/proc/$pid/cmdline" | grep -q ' node start ' && cat "/proc/$pid/environ"
  ;;
jobs) # PROGRAM DATA: prints the node's jobs
  "$(asker "$@")" ctl status --json --data "$2"
  ;;
aside) # DIRECTORY: renames it by appending a timestamp
  mv "$1" "$1.$(date +%Y%m%d%H%M%S)"
  ;;
older) # DATA FILE...: prints the files that have changed since the node started
  since=$1/api.addr
  shift
  for file; do
    if [ "$file" -nt "$since" ]; then echo "$file"; fi
  done
  ;;
user) # creates the service user from the sysusers.d entry on standard input
  if command -v systemd-sysusers >/dev/null; then
    systemd-sysusers -
  elif ! id brigade >/dev/null 2>&1; then
    useradd --system --user-group --no-create-home --home-dir /var/lib/brigade --shell /usr/sbin/nologin brigade
  fi
  ;;
used) # prints a line if the service is running or starts at boot
  if systemctl is-active --quiet brigade || systemctl is-enabled --quiet brigade 2>/dev/null; then echo yes; fi
  ;;
serve) # starts the service and enables it at boot
  # Take over the key of a node that root ran here before. systemd changes the owner of its data.
  [ ! -f /var/lib/brigade.key ] || chown -h brigade:brigade /var/lib/brigade.key
  # Before version 235, systemd does not change the owner of existing directories.
  version=$(systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9]*\).*/\1/p')
  if [ "${version:-235}" -lt 235 ]; then
    for folder in /var/lib/brigade /var/log/brigade; do
      [ "$(stat -c %u "$folder" 2>/dev/null)" != 0 ] || chown -hR brigade:brigade "$folder"
    done
  fi
  systemctl daemon-reload
  systemctl enable --quiet brigade
  systemctl restart --no-block brigade
  ;;
start) # PROGRAM LOGS ARG...: starts a node without systemd
  program=$1 logs=$2
  shift 2
  set -- "$program" node start "$@"
  if command -v setsid >/dev/null; then set -- setsid "$@"; fi
  mkdir -p "$logs" # /var/log may have been emptied, or may be a tmpfs
  nohup "$@" </dev/null >"$logs/start.log" 2>&1 &
  echo $! >"$logs/node.pid"
  ;;
check) # PROGRAM LOGS, or - for the service, ARG...: fails if a node could not start with these flags
  program=$1 logs=$2
  shift 2
  # Only systemd can read the service's environment file, and older versions have no such check.
  if [ "$logs" = - ] && grep -qs '^BRIGADE_' /etc/brigade/node.env; then exit 0; fi
  "$program" node start --help 2>/dev/null | grep -q -e ' --check ' || exit 0
  "$program" node start --check "$@"
  ;;
ended) # LOGS, or - for the service: prints the last log line if the node has exited
  if [ "$1" = - ]; then
    if systemctl is-failed --quiet brigade; then
      journalctl --unit brigade --identifier brigade --lines 1 --output cat --no-pager | grep . || echo "no log output"
    fi
  elif ! runs "$1"; then
    tail -n 1 "$1/start.log" | grep . || echo "no log output"
  fi
  ;;
stop) # PROGRAM DATA LOGS, or - for the service, VOTE (keep or yield): prints the node's notes
  if [ "$4" = keep ]; then
    # Unlike a redirection, mkdir follows no link that the node's user may have put there.
    mark=$2/keep-vote
    mkdir "$mark" 2>/dev/null || true
    trap 'rmdir "$mark" 2>/dev/null || true' EXIT
  fi
  # The command comes first, because systemd would not pass on the notes. Even with a service, a node
  # may have been started by hand.
  program=$(asker "$@")
  if [ ! -s "$2/api.addr" ] || notes=$("$program" node stop --data "$2" 2>&1 >/dev/null); then
    printf '%s' "${notes:-}"
    notes=
  fi
  if [ "$3" = - ]; then systemctl stop brigade; fi
  # A crash leaves a stale address behind, so a failed stop is an error only if the node responds.
  if [ -n "$notes" ] && "$program" ctl status --machine --data "$2" >/dev/null 2>&1; then
    printf '%s\n' "$notes" >&2
    exit 1
  fi
  [ "$3" != - ] || exit 0
  tries=0
  while runs "$3" && [ $tries -lt 60 ]; do # a leaving node exits on its own
    sleep 1
    tries=$((tries + 1))
  done
  rm -f "$3/node.pid"
  ;;
leave) # PROGRAM DATA
  "$1" node leave --data "$2"
  ;;
remove) # LOGS, or - for the service, DIRECTORY FILE...: uninstalls, and removes the directory if empty
  if [ "$1" = - ]; then
    systemctl disable --quiet --now brigade
    rm -f /etc/systemd/system/brigade.service
    systemctl daemon-reload
  fi
  folder=$2
  shift 2
  rm -rf -- "$@"
  rmdir "$folder" 2>/dev/null || true
  ;;
esac
