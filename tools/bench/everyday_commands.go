//go:build linux

package main

import (
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// The functions in this file return a program's command for an everyday workload. Each peer gets the
// fastest of its usual options that does the same work.

func brigadeEveryday(t *trial) (command, error) {
	from := t.source.address(brigadeURL(t.source.Endpoint, t.source.Bucket))
	to := t.destination.address(brigadeURL(t.destination.Endpoint, t.destination.Bucket))
	env, state := brigadeEnv(t.source, t.destination), "--state-dir="+t.stateDir()
	switch t.operation {
	case listing:
		return t.invoke(env, "ls", from)
	case comparing:
		return t.invoke(env, "check", state, from, to)
	case deleting:
		return t.invoke(brigadeEnv(t.destination), "rm", "-r", "--yes", "--max-delete", "unlimited", to)
	case moving:
		return t.invoke(env, "move", state, "--yes", "--move-min-age", "0s", from, to)
	case copyingFile:
		from = t.onlyFile()
	case selecting:
		return t.invoke(env, "copy", state, "--files-from", t.namesPath(), from, to)
	}
	if t.operation == submitting && t.program.name != results.Local {
		return submitCommand(t)
	}
	return t.invoke(env, "copy", state, from, to)
}

func rcloneEveryday(t *trial) (command, error) {
	from, to := t.source.address("src:"+t.source.Bucket), t.destination.address("dst:"+t.destination.Bucket)
	var args []string
	switch t.operation {
	case listing:
		args = []string{"lsf", "-R", "--files-only", "--use-server-modtime", from}
	case comparing:
		args = []string{"check", from, to}
	case deleting:
		args = []string{"delete", to}
	case moving:
		args = []string{"move", from, to}
	case selecting:
		args = []string{"copy", "--no-traverse", "--files-from", t.namesPath(), from, to}
	case copyingFile:
		args = []string{"copy", t.onlyFile(), to}
	case repeating: // It would otherwise send a HEAD request for each object.
		args = []string{"copy", "--update", "--use-server-modtime", from, to}
	default:
		args = []string{"copy", from, to}
	}
	return t.invoke(rcloneEnv(t), append(args, "--transfers", "64", "--checkers", "64", "--fast-list")...)
}

func s5cmdEveryday(t *trial) (command, error) {
	from, to := t.source.address("s3://"+t.source.Bucket+"/*"), "s3://"+t.destination.Bucket+"/"
	var args []string
	switch t.operation {
	case listing:
		args = []string{"ls", from}
	case deleting:
		args = []string{"rm", to + "*"}
	case moving:
		args = []string{"mv", from, to}
	case copyingFile:
		args = []string{"cp", t.onlyFile(), to}
	case repeating:
		args = []string{"sync", from, to}
	default:
		return s5cmdCommand(t)
	}
	return t.invokeS5cmd(args...)
}

func mcEveryday(t *trial) (command, error) {
	to := "dst/" + t.destination.Bucket + "/"
	switch t.operation {
	case deleting:
		return t.invoke(mcEnv(t), "--quiet", "rm", "--recursive", "--force", to)
	case moving:
		return t.invoke(mcEnv(t), "--quiet", "mv", "--recursive", t.source.Dir+"/", to)
	case copyingFile:
		return t.invoke(mcEnv(t), "--quiet", "cp", t.onlyFile(), to)
	}
	return mcCommand(t)
}

func rsyncEveryday(t *trial) (command, error) {
	args := []string{"-a", t.source.Dir + "/", t.destination.Dir}
	if t.operation == selecting {
		args = append(args, "--files-from", t.namesPath())
	}
	return t.invoke(nil, args...)
}

func cpEveryday(t *trial) (command, error) {
	return t.invoke(nil, "-a", t.source.Dir, t.destination.Dir)
}
