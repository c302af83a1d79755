#!/bin/sh
# Replacement for ossimport's console.sh that calls brigade. Install it in place of the original,
# next to conf/ and logs/, or set OSS_IMPORT_HOME to that directory.
home=${OSS_IMPORT_HOME:-$(cd "$(dirname "$0")" && pwd)}
brigade=${BRIGADE:-brigade}
config=$home/conf/local_job.cfg
[ -f "$config" ] || config=$home/conf/job.cfg

answers() { "$brigade" ctl status --machine >/dev/null 2>&1; }

# node starts or stops the local node or, if conf/workers exists, the nodes deployed to those hosts.
node() {
  if [ -f "$home/conf/workers" ]; then
    (cd "$home" && "$brigade" ctl "$1" --machine >&2)
  else
    "$brigade" ctl "$1" >&2
  fi
}

# need_node starts the service unless a node responds, because the nodes keep the state of all jobs.
# It sets started if it did. It is not an error if only some nodes start.
need_node() {
  answers && return
  started=1
  node start || answers
}

# clean removes the job with the given ID. As in ossimport, it is not an error if there is none.
clean() {
  jobs=$("$brigade" ctl status --format ossimport) || return
  printf '%s\n' "$jobs" | grep -qxF "JobName:$1" || return 0
  "$brigade" ctl pause "$1" >/dev/null 2>&1 # a running job must be paused first
  "$brigade" ctl clean "$1"
}

# job_id prints the ID that brigade derives from a jobName. They differ if the name has characters
# that an ID cannot have, such as Chinese ones.
job_id() {
  plain=$(printf '%s\n' "$1" | LC_ALL=C sed 's/[^a-zA-Z0-9._-]\{1,\}/-/g')
  if [ "$plain" = "$1" ]; then
    printf '%s\n' "$1"
    return
  fi
  plain=$(printf '%s\n' "$plain" | sed 's/^[-.]*//; s/[-.]*$//' | cut -c 1-100)
  printf '%s\n' "${plain:+$plain-}$(printf %s "$1" | sha256sum | cut -c 1-6)"
}

# add submits a job. On a terminal, brigade asks for confirmation if the destination already
# contains objects. Scripts skip the prompt.
add() {
  if [ -t 0 ]; then
    "$brigade" ctl submit "$1"
  else
    "$brigade" ctl submit --yes "$1" 2>&1
  fi
}

started=
verb=$(printf %s "$1" | tr '[:upper:]' '[:lower:]')
case $verb in
submit)
  file=${2:-$config}
  if ! need_node; then
    echo "Error: submit job:$file failed: no node is running on this machine" >&2
    exit 1
  fi
  said=$(add "$file")
  code=$?
  case $said in
  *" was added before, "* | *"a job with the ID "*" exists"*)
    echo "$said" >&2
    echo "Error: submit job:$file failed: the job exists, please clean it first" >&2
    exit 1
    ;;
  esac
  if [ $code != 0 ]; then
    echo "$said" >&2
    echo "Error: submit job:$file failed" >&2
    exit 1
  fi
  echo "$said"
  echo "submit job:$file success!"
  ;;
start)
  node start || { echo "Error: start import service failed" >&2; exit 1; }
  echo "Start import service completed."
  ;;
stop)
  node stop || { echo "Error: stop import service failed" >&2; exit 1; }
  echo "Stop import service completed."
  ;;
stat)
  "$brigade" ctl status --format ossimport && exit
  answers || echo "Error: the import service is not running; run console.sh start" >&2
  exit 1
  ;;
retry)
  shift
  need_node || { echo "Error: retry failed: no node is running on this machine" >&2; exit 1; }
  job=${1:-}
  case $job in
  "" | -*) ;;
  *) shift && set -- "$(job_id "$job")" "$@" ;;
  esac
  said=$("$brigade" ctl retry "$@" 2>&1)
  code=$?
  case $said in
  "no job has failures")
    echo "$said"
    [ "$config" = "$home/conf/job.cfg" ] || echo "None failed tasks for job:local_test."
    ;;
  *", which is succeeded"*) echo "None failed tasks for job:$job." ;;
  *)
    [ $code = 0 ] || { echo "$said" >&2; exit 1; }
    echo "$said"
    echo "Retry has been submitted."
    ;;
  esac
  ;;
clean)
  job=${2:-local_test}
  need_node && clean "$(job_id "$job")"
  code=$?
  [ -z "$started" ] || node stop || code=1 # other jobs must not keep running
  [ $code = 0 ] || { echo "Error: clean job:$job failed" >&2; exit 1; }
  echo "Clean job:$job completed."
  ;;
version) exec "$brigade" version ;;
deploy)
  shift
  cd "$home" && exec "$brigade" ctl deploy "$@"
  ;;
*)
  cat <<'END'
Support command:
  deploy: install and start nodes on the hosts listed in conf/workers
  submit [job_cfg_file]: submit job
  start: start import service
  stop: stop import service
  clean [job_name]: clean old job
  stat: stat job
  retry [job_name]: retry all failed tasks
  version: print the brigade version
END
  exit 2
  ;;
esac
