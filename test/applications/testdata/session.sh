# Usage: bash session.sh APPLICATION
#
# Runs applications/APPLICATION.sh in the directory HOME. Each line of input is a step, followed by
# assignments of variables. After the step, a line is written to descriptor 3. Any failed command ends
# the session. An application defines a function for each step:
#
#   connect   configures it with ENDPOINT, REGION, BUCKET, ACCESS_KEY, SECRET_KEY and CA_FILE, and
#             restarts its daemon, which may listen on FREE_ADDRESS
#   create    prepares the empty bucket
#   write     adds data, changes data and prunes old data; ROUND counts these steps from 1
#   check     runs its own integrity check, and compares what it reads with what it has written
#
# COPIED is true once Brigade's first run has ended. PRODUCT names the server, and LEFTOVERS has the
# codes that the report lists for the bucket, separated by commas.
set -Eeuo pipefail
trap 'echo "${BASH_SOURCE[0]}:$LINENO: failed: $BASH_COMMAND" >&2' ERR
umask 022

CA_FILE=$HOME/ca.pem ROUND=0 COPIED=false PRODUCT=MinIO LEFTOVERS=
export SSL_CERT_FILE=$CA_FILE CURL_CA_BUNDLE=$CA_FILE
unset AWS_CA_BUNDLE

# random_file PATH BYTES
random_file() {
  mkdir -p "$(dirname "$1")"
  head -c "$2" /dev/urandom >"$1"
}

# forbid PATTERN FILE fails if a line of the file matches.
forbid() {
  local found
  found=$(sed -En "/$1/p" "$2")
  [[ -z $found ]] || { echo "$found"; false; }
}

# await PID COMMAND... repeats a command until it succeeds, and fails if the process has exited.
await() {
  until "${@:2}"; do
    kill -0 "$1"
    sleep 0.1
  done
}

source "$(dirname "$0")/applications/$1.sh"
cd "$HOME"
while read -ra words; do
  for assignment in "${words[@]:1}"; do
    declare "$assignment"
  done
  [[ ${words[0]} != write ]] || ROUND=$((ROUND + 1))
  echo "== ${words[0]}, round $ROUND"
  "${words[0]}" </dev/null 3>&-
  echo >&3
done
