#!/usr/bin/env python3
"""Replacement for osstransfer's ts.py that calls brigade."""
import hashlib
import os
import re
import subprocess
import sys

BRIGADE = os.environ.get("BRIGADE", "brigade")
JOB_VERBS = ("rm", "pause", "continue", "redo", "look", "edit")
VERBS = JOB_VERBS + ("add", "set", "status")


def start(verb):
    """Starts the deployed node and waits until it is ready."""
    code = subprocess.call([BRIGADE, "ctl", verb])
    return code or subprocess.call([BRIGADE, "ctl", "status", "--format", "osstransfer"])


def succeeds(*args):
    """Runs a ctl command without output, and reports whether it succeeded."""
    with open(os.devnull, "w") as nothing:
        return subprocess.call([BRIGADE, "ctl"] + list(args), stdout=nothing, stderr=nothing) == 0


def job_id(name):
    """Returns the ID that brigade derives from a job-ID, which may have spaces or Chinese characters."""
    plain = re.sub(r"[^a-zA-Z0-9._-]+", "-", name)
    if plain == name:
        return name
    plain = plain.strip("-.")[:100]
    return (plain + "-" if plain else "") + hashlib.sha256(os.fsencode(name)).hexdigest()[:6]


def add(args):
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


def run(verb, args):
    """Runs a command that needs a node."""
    if verb == "add":
        return add(args)
    if verb in JOB_VERBS and len(args) == 1 and not args[0].startswith("-"):
        args = [job_id(args[0])]
    if verb in ("rm", "redo"):  # osstransfer does not require the job to be paused
        for job in args:
            if not job.startswith("-"):
                succeeds("pause", job)  # fails if the job is not running
    if verb == "status":
        args = ["--jobID=" + job_id(a[len("--jobID="):]) if a.startswith("--jobID=") else a for a in args]
        if not any(a.startswith(("--mail", "--ip")) for a in args):
            args += ["--format", "osstransfer"]
    return subprocess.call([BRIGADE, "ctl", verb] + args)


def main(args):
    verb = args[0] if args else "--help"
    if verb in ("start", "restart"):
        return start(verb)
    if verb == "stop":
        return subprocess.call([BRIGADE, "ctl", "stop"])
    if verb not in VERBS:
        print("usage: ts.py start | stop | restart | add FILE | rm ID | pause ID | continue ID | redo ID | look ID | edit ID | set ... | status ...")
        return 0 if verb in ("--help", "-h") else 2
    code = run(verb, args[1:])
    if code != 0 and not succeeds("status", "--machine"):
        print("s3transfer is closed, please start it with command: s3transfer start")
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
