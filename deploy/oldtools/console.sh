#!/bin/sh
# Replacement for ossimport's console.sh that calls brigade. Install it in place of the original,
# next to conf/ and logs/, or set OSS_IMPORT_HOME to that directory.
home=${OSS_IMPORT_HOME:-$(cd "$(dirname "$0")" && pwd)}
brigade=${BRIGADE:-brigade}
config=$home/conf/local_job.cfg
[ -f "$config" ] || config=$home/conf/job.cfg

# These are brigade's default directories for its state and for the node's data.
case $XDG_STATE_HOME in
/*) state=$XDG_STATE_HOME/brigade ;;
*) state=$HOME/.local/state/brigade ;;
esac
data=$state/node
[ "$(id -u)" != 0 ] || data=/var/lib/brigade
data=${BRIGADE_DATA:-$data}

answers() { "$brigade" ctl status --machine >/dev/null 2>&1; }

# step runs one of the steps that keep the log in logs/ and the failure lists in master/jobs/.
step() { "$brigade" oldtools ossimport "$home" "$@" >&2; }

# local_node starts or stops this machine's node.
local_node() {
  if [ "$1" = start ]; then step start; else "$brigade" ctl stop >&2; fi
}

# node starts or stops the local node or, if conf/workers exists, the nodes deployed to those hosts.
# A cluster that was formed by invitation has a managed key, and may have no SSH.
node() {
  [ "$1" != stop ] || step stop
  if [ ! -f "$home/conf/workers" ]; then
    local_node "$1"
  elif [ -f "$data/managed.key" ] && [ ! -f "$home/conf/cluster.key" ]; then
    echo "The cluster was not deployed over SSH, so this acts only on this machine; run brigade ctl $1 on the others." >&2
    local_node "$1"
  elif ! (cd "$home" && "$brigade" ctl "$1" --machine >&2); then
    echo "The hosts in conf/workers are reached over SSH. Without SSH, run brigade ctl $1 on each machine." >&2
    return 1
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

# job_name prints the jobName in a job file, or ossimport's default.
job_name() {
  named=$(LC_ALL=C sed -n 's/[[:space:]]*$//; s/^[^#!=[:alnum:]]*jobName[[:space:]]*[=:][[:space:]]*//p' "$1" 2>/dev/null | tail -n 1)
  printf '%s\n' "${named:-local_test}"
}

# import.sh runs its job without a node, and keeps the state in import_dir.
import_id=$(job_id "$(job_name "$home/conf/local_job.cfg")")
import_dir=$state/jobs/$import_id

# imported reports whether import.sh has run the job with the given ID.
imported() { [ "$1" = "$import_id" ] && [ -f "$home/conf/local_job.cfg" ] && [ -f "$import_dir/lock" ]; }

# importing reports whether import.sh is running its job. It checks the process in the lock file,
# because the lock itself is released between the passes of --follow.
importing() {
  pid=$(cat "$import_dir/lock")
  kill -0 "$pid" 2>/dev/null || return
  words=$(ps -ww -p "$pid" -o args= 2>/dev/null) || return 0
  case $words in
  *" import "*) ;;
  *) return 1 ;; # the process ID has been reused
  esac
}

# import_stat prints the status of import.sh's job as brigade ctl status --format ossimport would.
import_stat() {
  totals=$("$brigade" ctl report "$import_id" --local --json 2>/dev/null | tail -n 1)
  case $totals in
  '{"totals":{"job":{"id":"'"$import_id"'","state":"succeeded"'*) outcome=Succeed ;;
  '{"totals":{"job":{"id":"'"$import_id"'","state":"'*) outcome=Failed ;; # or interrupted
  *) outcome=Failed totals= ;; # the job could not start
  esac
  if importing; then outcome=Running; fi
  failed=$(tasks failed) scanned=false
  [ "$outcome$failed" != Failed0 ] || failed=1 # scripts also check this count to detect failures
  case $totals in *'"listing_done":true'*) scanned=true ;; esac
  cat <<END
---------------- job stat ------------------
JobName:$import_id
JobState:$outcome
PendingTasks:$(tasks pending)
DispatchedTasks:$(tasks running)
RunningTasks:$(tasks running)
SucceedTasks:$(tasks "done")
FailedTasks:$failed
ScanFinished:$scanned
----------------------------------------
END
}

# tasks prints the number of tasks in totals that have the given state.
tasks() {
  count=$(printf '%s\n' "$totals" | sed -n 's/.*"tasks":{[^}]*"'"$1"'":\([0-9]*\).*/\1/p')
  echo "${count:-0}"
}

# import_retry runs import.sh's job again in the foreground, unless it has succeeded.
import_retry() {
  case $(import_stat) in
  *JobState:Succeed*) echo "None failed tasks for job:$1." ;;
  *JobState:Running*) echo "import.sh is still running this job" >&2 && return 1 ;;
  *) "$brigade" import "$home/conf/local_job.cfg" --ossimport-home "$home" --yes && echo "Retry has been submitted." ;;
  esac
}

# import_clean removes the state of the job with the given ID, if import.sh has run it.
import_clean() {
  imported "$1" || return 0
  if importing; then
    echo "import.sh is still running this job; stop it first" >&2
    return 1
  fi
  rm -rf "$import_dir" "$import_dir.key"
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
submit | start | stat | retry) trap 'step lists' EXIT ;; # last, so that the lists are as new as the output
esac
case $verb in
submit)
  file=${2:-$config}
  if [ -f "$file" ] && imported "$(job_id "$(job_name "$file")")"; then
    echo "Error: submit job:$file failed: import.sh has run the job, please clean it first" >&2
    exit 1
  fi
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
  if imported "$import_id"; then
    jobs=
    if answers; then jobs=$("$brigade" ctl status --format ossimport) || exit 1; fi
    case $jobs in
    *JobName:*) printf '%s\n' "$jobs" ;;
    *) echo "-------------- job stats ---------------" ;;
    esac
    import_stat
    exit
  fi
  "$brigade" ctl status --format ossimport && exit
  answers || echo "Error: the import service is not running; run console.sh start" >&2
  exit 1
  ;;
retry)
  shift
  job=${1:-}
  name=${job:-$(job_name "$config")}
  if imported "$(job_id "$name")"; then
    import_retry "$name" || { echo "Error: retry job:$name failed" >&2; exit 1; }
    "$brigade" ctl status "$import_id" >/dev/null 2>&1 || exit 0 # the job may also have been submitted
  fi
  need_node || { echo "Error: retry failed: no node is running on this machine" >&2; exit 1; }
  case $job in
  "" | -*) ;;
  *) shift && set -- "$(job_id "$job")" "$@" ;;
  esac
  said=$("$brigade" ctl retry "$@" 2>&1)
  code=$?
  case $said in
  "no job has failures")
    echo "$said"
    [ "$config" = "$home/conf/job.cfg" ] || echo "None failed tasks for job:$name."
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
  job=${2:-$(job_name "$config")}
  import_clean "$(job_id "$job")" && need_node && clean "$(job_id "$job")"
  code=$?
  [ $code != 0 ] || step forget "$(job_id "$job")"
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
