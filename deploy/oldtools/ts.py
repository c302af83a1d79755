#!/usr/bin/env python3
"""Replacement for osstransfer's ts.py that calls brigade."""
import hashlib
import os
import re
import shlex
import subprocess
import sys

BRIGADE = os.environ.get("BRIGADE", "brigade")
JOB_VERBS = ("rm", "pause", "continue", "redo", "look", "edit")
VERBS = JOB_VERBS + ("add", "set", "status")

CLUSTER_NOTE = """\
warning: {list} lists several machines, but this one is not in a cluster, so it runs its jobs alone.
Form the cluster once; after that, ts.py start works on each machine.
  With SSH:     brigade deploy --hosts {list}
  Without SSH:  on every machine:       ts.py stop
                on the first machine:   brigade node start --bind ITS_ADDRESS
                there, for each other:  brigade node invite
                on each other machine:  brigade node start --join {list}
A standalone node cannot join, so rename {data} before --join; its jobs stay there.
To use this machine alone, remove the others from the list.
"""


def read(path):
    """Returns the text of a file, or "" if it cannot be read."""
    try:
        with open(path, encoding="utf-8-sig", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def machine_list():
    """Returns the path of machines_ip.cfg if it lists several machines, and otherwise None."""
    for folder in (os.path.dirname(os.path.abspath(__file__)), os.getcwd()):
        for name in ("machines_ip.cfg", "conf/machines_ip.cfg"):
            path = os.path.join(folder, name)
            if len({line.split("#")[0].strip() for line in read(path).splitlines()} - {""}) > 1:
                return path
    return None


def data_dir():
    """Returns the data directory that brigade uses for this machine's node."""
    state = os.environ.get("XDG_STATE_HOME", "")
    if not os.path.isabs(state):
        state = os.path.expanduser("~/.local/state")
    return os.environ.get("BRIGADE_DATA") or ("/var/lib/brigade" if os.geteuid() == 0 else state + "/brigade/node")


def in_cluster():
    """Reports whether the node is a member of a cluster, or is configured to become one."""
    if any(os.path.exists(os.path.join(data_dir(), name)) for name in ("cluster.json", "managed.key")):
        return True
    if any(os.environ.get("BRIGADE_" + name) for name in ("BIND", "JOIN", "CLUSTER_KEY_FILE", "CONFIG")):
        return True
    config = read("/etc/brigade/node.yaml") + "\n" + read(os.path.expanduser("~/brigade/node.yaml"))
    return bool(re.search(r"^(bind|join|cluster.key.file):", config, re.MULTILINE))


def start(verb):
    """Starts the deployed node and waits until it is ready."""
    machines = machine_list()
    if machines and not in_cluster():
        sys.stderr.write(CLUSTER_NOTE.format(list=shlex.quote(machines), data=shlex.quote(data_dir())))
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
