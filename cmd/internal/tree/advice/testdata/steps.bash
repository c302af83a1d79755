# The steps of the scenarios in *.sh. A scenario provokes a message, follows it, and checks the effect:
#
#   given 2 s3 cp src dst; add --recursive; holds dst $all
#
# ADVICE is an extended regular expression for a part of one line that "given" printed. If it has a group, that
# is the advice. Placeholders such as JOB and FILE are replaced with the variables of the same names. Any command
# that fails is reported, and the scenario continues.
steps=$BASH_ENV
unset BASH_ENV
set -f
export BRIGADE_TEST_RUN_MAIN=1 GOGC=400
coproc runner { exec "$PROGRAM" serve-shell; }
export LC_ALL=C XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config BRIGADE_HTTP=127.0.0.1:0
export AWS_ACCESS_KEY_ID=advice AWS_SECRET_ACCESS_KEY=never-print-this AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true
# Advice that drops an endpoint or a data directory must reach nothing.
export HTTPS_PROXY=http://$FREE0 BRIGADE_DATA=$PWD/no-node
now='--move-min-age 0s'
all='a.log keep.db sub/b.log' SRC=src DST=dst LOCATION=src JOB=j failed=0
keys='--access-key env:AWS_ACCESS_KEY_ID --secret-key env:AWS_SECRET_ACCESS_KEY'
D='--data data' # selects the node
: >.taken

fail() { failed=1; printf '%s:%s: %s\n' "$0" "${BASH_LINENO[-1]}" "$*"; }
trap '[[ $BASH_COMMAND == exit* ]] || fail "a command failed"' ERR
trap '[[ ! -d data.logs ]] || brigade ctl stop $D >.out; kill -9 $(jobs -p) 2>&-; wait 2>&-' EXIT

# brigade runs the program. If $answer is set, it is typed on a terminal. If $stop is set, the program is
# interrupted once that command succeeds.
brigade() {
  if [[ $answer ]]; then
    SHELL=$BASH script -qec "${PROGRAM@Q} ${*@Q}" /dev/null <<<"$answer"
  elif [[ $background ]]; then
    "$PROGRAM" "$@" >.node 2>&1 &
  elif [[ $stop ]]; then
    "$PROGRAM" "$@" &
    until eval "$stop" || ! kill -0 $! 2>&-; do sleep .05; done
    kill $! 2>&-
    wait $!
  elif ((BASH_SUBSHELL)); then
    "$PROGRAM" "$@"
  else # See serveShell.
    local status=99
    env -0 >.env
    printf '%s\0' "$@" >.args
    echo >&${runner[1]}
    read -ru ${runner[0]} status
    return ${status:-99}
  fi
} 7<&0 8>&1 9>&2

# execute LINE runs a line of the shell, whose exit code must match the pattern $code (default: 0).
execute() {
  local got=0
  [[ $1 != *--no-advice* ]] || return 0
  : >.out
  eval "$1" >>.out 2>&1 || got=$?
  read -rd '' out <.out
  out=${out//$'\r'/}
  [[ $got == ${code:-0} ]] || fail "$1: exit $got, want ${code:-0}: $out"
  [[ $out != *never-print-this* ]] || fail "$1 prints the secret key: $out"
}

# Provoking.
ok() { execute "brigade ${*@Q}"; }                            # ok ARGS prepares or checks something
given() { code=$1 ok "${@:2}"; typed=("${@:2}") advice=$out; } # given CODE ARGS prints the advice
shown() { advice=$(<"$1"); }                                   # shown FILE reads the advice from a file
from() { origin=$1; } # from FILE names the source of the next advice, if it is short or built by package cmdline
awaited() { await "$@"; typed=("${@:2}") advice=$out; }        # awaited PATTERN ARGS is "given" for advice that comes later

# Following. WORDS complete the advice, for example with the value of a flag.
add() { take "$1"; execute "brigade ${typed[*]@Q} $took $(quote "${@:2}")"; } # add ADVICE WORDS extends the given line
run() { take "$1"; execute "$took $(quote "${@:2}")"; }                       # run ADVICE WORDS pastes a command
again() { ok "${typed[@]}" "$@"; }                                            # again WORDS repeats the given line
undo() { typed=("${typed[@]:0:${#typed[@]}-${1:-1}}"); }                      # undo N removes its last N words
swap() { undo; add "$@"; }                                                    # swap ADVICE WORDS replaces the last one
quote() { echo "${*@Q}"; }

# take ADVICE sets $took. Use it directly only if the next step does what the advice says in prose.
take() {
  local line before= name
  while IFS= read -r line; do
    if [[ $line =~ $1 ]]; then
      took=${BASH_REMATCH[1]:-$BASH_REMATCH}
      before+=${line%%"$BASH_REMATCH"*}${BASH_REMATCH%"$took"*}
      printf '%s\0' "$origin" "$before" "$took" "${advice#"$before$took"}" >>.taken
      for name in JOBFILE JOB SRC DST LOCATION FILE DIR NAME TIME N PATTERN KEY VALUE REGION URL HOST ADDRESS NODE; do
        if [[ ${!name} && $took =~ ^(.*[ =:/])$name([ =].*)?$ ]]; then took=${BASH_REMATCH[1]}${!name}${BASH_REMATCH[2]}; fi
      done
      origin=
      return
    fi
    before+=$line$'\n'
  done <<<"$advice"
  fail "${typed[*]} does not advise $1: $advice"
  took=--no-advice
}

# Checking.
prints() { [[ $out =~ $1 ]] || fail "the output lacks $1: $out"; }
omits() { [[ ! $out =~ $1 ]] || fail "the output has $1: $out"; }
holds() { # holds DIR NAMES checks the files in a directory, or in a bucket such as .old/bkt
  local got=($(find "$1" -name .sgwtmp -prune -o ! -type d -printf '%P\n' 2>&- | sort))
  [[ ${got[*]} == "${*:2}" ]] || fail "$1 holds '${got[*]}', want '${*:2}' after $took: $out"
}
await() { # await PATTERN ARGS repeats a command until it prints the pattern
  local end=$((SECONDS + 120))
  until code='*' ok "${@:2}"; [[ $out =~ $1 ]] || ((SECONDS > end)); do sleep .2; done
  prints "$1"
}
eventually() { # eventually LINE repeats a line of the shell until it succeeds
  local end=$((SECONDS + 240))
  until eval "$1"; do ((SECONDS < end)) || { fail "timed out: $1"; return; }; sleep .2; done
}

# Preparing.
fresh() { # fresh restores src, and removes dst and the state of local jobs
  rm -rf src dst state
  mkdir -p src/sub
  local name
  for name in $all; do echo "$name" >src/$name; done
  touch -d 2020-01-01 src/{a.log,keep.db,sub/b.log}
}
copied() { fresh; cp -a src dst; }
extra() { copied; echo x >dst/extra; sleep .3; } # A pass keeps the files that were written just before it.
s3() { curl -sSf --aws-sigv4 aws:amz:us-east-1:s3 -u advice:never-print-this -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
fill() { fresh; s3 -T src/a.log $old/bkt/ -T src/keep.db $old/bkt/ -T src/sub/b.log $old/bkt/sub/; }
servers() { # servers NAMES adds a remote for each of the S3 servers old, new and tls; old:bkt is a copy of src
  local name
  for name; do ok remote add $name --endpoint ${!name} $keys; done
  if [[ $old ]]; then s3 -X PUT $old/bkt && fill; fi
}
isolate() { # isolate starts the scenario again with its own mounts, and a network that has only loopback
  [[ $isolated ]] || isolated=1 BASH_ENV=$steps exec unshare $( ((UID == 0)) || echo --map-root-user) --mount --net bash -c "$BASH_EXECUTION_STRING" "$0"
  ip link set lo up
}
ports() { # ports N prints the flags for the Nth node of a cluster, whose address for --join is $FREE2, $FREE4 or $FREE6
  local peer=FREE$(($1 * 2 - 1)) gossip=FREE$(($1 * 2))
  echo "--bind ${ADDRESS:-127.0.0.1} --peer-port ${!peer#*:} --gossip-port ${!gossip#*:}"
}
node() { launch ok node start $D "$@"; }
launch() { background=1 "$@"; ready; } # launch STEP takes a step that starts the node
halt() { ok node stop $D; }
ready() { await '"leader":"[^"]' ctl status --machine --json $D; }
reaches() { await "^.\"id\":\"$JOB\",\"state\":\"($1)\"" ctl status $JOB --json $D; }
fresh
