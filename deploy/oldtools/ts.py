#!/usr/bin/env python3
"""Replacement for osstransfer's ts.py that calls brigade."""
import hashlib
import os
import re
import subprocess
import sys
from typing import List

BRIGADE = os.environ.get("BRIGADE", "brigade")
JOB_VERBS = ("rm", "pause", "continue", "redo", "look", "edit")
VERBS = JOB_VERBS + ("add", "set", "status")
USAGE = """\
usage: ts.py COMMAND

  start, stop, restart    act on this machine; start joins the cluster in machines_ip.cfg
  add FILE                add the job in job.cfg or application.yml
  pause ID, continue ID   pause or resume a job
  rm ID, redo ID          remove a job, or restart it from scratch, even if it is running
  look ID, edit ID        show or change a job's configuration
  set                     --max-master-num=N --max-worker-num=N --msg_from=ADDR:PASSWORD --msg_to=ADDR
  status                  --job, --jobID=ID, --machine, --ip=IP or --mail"""


def step(*args: str) -> int:
    """Runs a step that needs this directory, with its machines_ip.cfg, conf, logs and jobs."""
    return subprocess.call([BRIGADE, "oldtools", "osstransfer", os.path.dirname(os.path.abspath(__file__)), *args])


def start(verb: str) -> int:
    """Starts the node in the cluster of machines_ip.cfg, and lists the jobs."""
    code = step(verb)
    if code == 0:  # Without a leader there may be no list, and the step has said why.
        subprocess.call([BRIGADE, "ctl", "status", "--format", "osstransfer"], stderr=subprocess.DEVNULL)
    return code


def succeeds(*args: str) -> bool:
    """Runs a ctl command without output, and reports whether it succeeded."""
    return subprocess.call([BRIGADE, "ctl", *args], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) == 0


def job_id(name: str) -> str:
    """Returns the ID that brigade derives from a job-ID, which may have spaces or Chinese characters."""
    plain = re.sub(r"[^a-zA-Z0-9._-]+", "-", name)
    if plain == name:
        return name
    plain = plain.strip("-.")[:100]
    return (plain + "-" if plain else "") + hashlib.sha256(os.fsencode(name)).hexdigest()[:6]


def add(args: List[str]) -> int:
    """Adds a job. As in osstransfer, it is an error if the job exists."""
    command = [BRIGADE, "ctl", "add"] + args
    if not sys.stdin.isatty():
        command.append("--yes")  # scripts cannot answer the prompt about existing objects
    done = subprocess.run(command, stdout=subprocess.PIPE)
    sys.stdout.buffer.write(done.stdout)
    again = re.search(rb"^(\S+) was added before, ", done.stdout, re.MULTILINE)
    if again:
        sys.stdout.buffer.write(b"job:" + again.group(1) + b" exists already, maybe you can change the job-ID\n")
        return 1
    return done.returncode


def discard(verb: str, args: List[str]) -> int:
    """Removes or redoes jobs at once, as osstransfer does, and removes their failure lists."""
    jobs = [a for a in args if not a.startswith("-")]
    code = subprocess.call([BRIGADE, "ctl", verb, "--yes"] + args)
    return code or step("forget", *jobs)


def run(verb: str, args: List[str]) -> int:
    """Runs a command that needs a node."""
    if verb == "add":
        return add(args)
    if verb in JOB_VERBS and len(args) == 1 and not args[0].startswith("-"):
        args = [job_id(args[0])]
    if verb in ("rm", "redo"):
        return discard(verb, args)
    if verb == "status":
        args = ["--jobID=" + job_id(a[len("--jobID="):]) if a.startswith("--jobID=") else a for a in args]
        if not any(a.startswith(("--mail", "--ip")) for a in args):
            args += ["--format", "osstransfer"]
    return subprocess.call([BRIGADE, "ctl", verb] + args)


def main(args: List[str]) -> int:
    verb = args[0] if args else "--help"
    if verb in ("start", "restart"):
        return start(verb)
    if verb == "stop":
        step("stop")
        return subprocess.call([BRIGADE, "ctl", "stop"])
    if verb not in VERBS:
        print(USAGE)
        return 0 if verb in ("--help", "-h") else 2
    code = run(verb, args[1:])
    if code != 0 and not succeeds("status", "--machine"):
        print("s3transfer is closed, please start it with command: s3transfer start")
    else:
        step("lists")  # last, so that the lists are as new as the output
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
