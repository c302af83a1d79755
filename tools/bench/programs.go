//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// program is a program to benchmark.
type program struct {
	name       string
	path       string
	versionArg string // the argument that prints the version; empty if there is none
	version    string
	durable    bool                // the program flushes the files that it writes
	can        func(workload) bool // nil means that the program runs every workload
	// command and everyday return the command for a bulk and for an everyday workload. They are nil
	// if the program runs no workload of that group.
	command, everyday func(*trial) (command, error)
}

// command is a command line, with the environment variables that it needs.
type command struct {
	args, env  []string
	transcript *bytes.Buffer // receives all output; may be nil
}

func (t *trial) invoke(env []string, args ...string) (command, error) {
	return command{args: append([]string{t.program.path}, args...), env: env}, nil
}

func (p program) isBrigade() bool { return p.name == results.Brigade || p.name == results.Previous }

func (p program) supports(w workload) bool {
	if w.Everyday {
		return p.isBrigade() || slices.Contains(w.peers(), p.name)
	}
	if p.command == nil {
		return false
	}
	if w.operation == finishing || w.operation == repeating {
		return p.isBrigade() || p.name == results.EqualBuckets
	}
	if p.name == results.EqualBuckets {
		return false
	}
	if w.operation == streaming {
		return p.streams()
	}
	if w.operation == downloading {
		return p.isBrigade() || p.name == results.Aria2
	}
	if w.operation == nasCopying {
		return p.isBrigade() || slices.Contains([]string{results.Rclone, results.JuiceFS, results.MC}, p.name)
	}
	if w.isNightly() || w.NAS {
		return p.isBrigade() || p.name == results.Rclone
	}
	if w.Nodes > 0 || w.Sizing {
		return p.isBrigade()
	}
	return p.can == nil || p.can(w)
}

// knownPrograms returns all programs. self is the path of the benchmark itself.
func knownPrograms(o options, self string) []program {
	return []program{
		{name: results.Brigade, path: o.brigade, versionArg: "version", durable: true, command: brigadeCommand, everyday: brigadeEveryday},
		{name: results.Previous, path: o.previous, versionArg: "version", durable: true, command: brigadeCommand, everyday: brigadeEveryday},
		{name: results.Rclone, path: "rclone", versionArg: "version", command: rcloneCommand, everyday: rcloneEveryday},
		// juicefs has no command that prints a listing.
		{
			name: results.JuiceFS, path: "juicefs", versionArg: "--version", command: juicefsCommand, everyday: juicefsCommand,
			can: func(w workload) bool { return w.operation != listing },
		},
		// With latency, this run would take long and show only one more round trip per object.
		{name: results.JuiceFSCheck, path: "juicefs", versionArg: "--version", command: juicefsCommand, can: func(w workload) bool {
			return w.operation == copying && w.latency == 0
		}},
		// s5cmd supports only one endpoint, so it runs only uploads and downloads. Its listings are
		// slower than rclone's, and are left out to save time.
		{name: results.S5cmd, path: "s5cmd", versionArg: "version", command: s5cmdCommand, everyday: s5cmdEveryday, can: func(w workload) bool {
			return w.operation == copying && (w.from == disk) != (w.to == disk)
		}},
		{name: results.MC, path: "mc", versionArg: "--version", command: mcCommand, everyday: mcEveryday},
		{name: results.Aria2, path: "aria2c", versionArg: "--version", command: aria2Command, can: func(w workload) bool {
			return w.operation == downloading
		}},
		{name: results.Rsync, path: "rsync", versionArg: "--version", everyday: rsyncEveryday},
		{name: results.Cp, path: "cp", versionArg: "--version", everyday: cpEveryday},
		{name: results.Local, path: o.brigade, durable: true, everyday: brigadeEveryday},
		{name: results.EqualBuckets, path: o.brigade, durable: true, command: brigadeCommand},
		{name: results.Floor, path: self, command: floorCommand},
	}
}

// findPrograms returns the programs that -programs names or, without it, all that are installed.
func findPrograms(ctx context.Context, o options) (found []program, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	known := knownPrograms(o, self)
	var names []string
	for _, p := range known {
		names = append(names, p.name)
	}
	wanted := names
	if o.programs != "" {
		wanted = strings.Split(o.programs, ",")
	}
	for _, name := range wanted {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown program %q: expected one of %s", name, strings.Join(names, ", "))
		}
		if slices.Contains(strings.Split(o.omit, ","), name) {
			continue
		}
		p := known[i]
		err := p.locate(ctx)
		switch {
		case err == nil:
			found = append(found, p)
		case o.programs != "" || name == results.Brigade || name == results.Previous:
			return nil, err
		default:
			fmt.Printf("skipping %s: %v\n", name, err)
		}
	}
	return found, nil
}

// locate resolves the program's path and version. Without a path, it builds the latest release.
func (p *program) locate(ctx context.Context) (err error) {
	if p.path == "" {
		release := binary.Releases[len(binary.Releases)-1]
		p.version = fmt.Sprintf("brigade %s (%.7s)", release.Version, release.Commit)
		p.path, err = binary.Released(release.Commit)
		return err
	}
	p.path, err = exec.LookPath(p.path)
	if err != nil || p.versionArg == "" {
		return err
	}
	cmd := exec.CommandContext(ctx, p.path, p.versionArg)
	cmd.Env = environment(os.TempDir())
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("get the version of %s: %w", p.path, err)
	}
	p.version, _, _ = strings.Cut(strings.TrimSpace(string(out)), "\n")
	if strings.Contains(p.version, "Midnight Commander") {
		return fmt.Errorf("%s is not the MinIO client", p.path)
	}
	return nil
}

// address returns the store's directory with a trailing slash, or else the given remote address.
func (s *store) address(remote string) string {
	if s.Dir != "" {
		return s.Dir + "/"
	}
	return remote
}

// withCredentials returns the store's endpoint with the credentials in it.
func (s *store) withCredentials() string {
	return strings.Replace(s.Endpoint, "://", "://"+accessKey+":"+accessKey+"@", 1)
}

func brigadeURL(endpoint, name string) string {
	return fmt.Sprintf("s3://%s/?endpoint=%s&region=%s", name, endpoint, region)
}

// brigadeEnv returns the credentials for the first and the second location of a command.
func brigadeEnv(locations ...*store) (env []string) {
	for i, s := range locations {
		if s.Endpoint != "" {
			prefix := []string{"BRIGADE_SRC_", "BRIGADE_DST_"}[i]
			env = append(env, prefix+"ACCESS_KEY="+accessKey, prefix+"SECRET_KEY="+accessKey)
		}
	}
	return env
}

func brigadeCommand(t *trial) (command, error) {
	if t.operation == downloading {
		return brigadeDownloadCommand(t)
	}
	env := brigadeEnv(t.source, t.destination)
	args := []string{"import", "--state-dir", t.stateDir(), "--yes"}
	if t.operation == listing {
		args = append(args, "--type", "list")
	}
	if t.migrates() {
		args[0] = "migrate"
	}
	if t.final {
		args = append(args, "--final", "-o", filepath.Join(t.dir, "report.html"))
	}
	for _, s := range []*store{t.source, t.destination} {
		if s.Location != (bare.Location{}) {
			args = append(args, s.address(brigadeURL(s.Endpoint, s.Bucket)))
		}
	}
	if t.operation == streaming {
		return t.piped(env, "rcat", fmt.Sprintf("s3://%s?endpoint=%s&region=%s", t.streamTarget(), t.destination.Endpoint, region))
	}
	return t.invoke(env, args...)
}

// rcloneEnv returns the environment that defines the remotes src and dst.
func rcloneEnv(t *trial) []string {
	env := []string{"RCLONE_CONFIG="}
	for name, s := range map[string]*store{"SRC": t.source, "DST": t.destination} {
		if s.Endpoint == "" {
			continue
		}
		prefix, provider := "RCLONE_CONFIG_"+name+"_", "Other"
		if t.usesMinIO() {
			provider = "Minio"
		}
		env = append(env, prefix+"TYPE=s3", prefix+"PROVIDER="+provider, prefix+"ENDPOINT="+s.Endpoint, prefix+"REGION="+region,
			prefix+"ACCESS_KEY_ID="+accessKey, prefix+"SECRET_ACCESS_KEY="+accessKey, prefix+"NO_CHECK_BUCKET=true")
	}
	return env
}

// rcloneCommand returns a tuned rclone command. For small objects, and for many objects on distant
// servers, rclone gets 64 transfers and uses one recursive listing instead of one per directory. It
// also skips the HEAD requests that read modification times from metadata. For large objects, it keeps
// its defaults.
func rcloneCommand(t *trial) (command, error) {
	env := rcloneEnv(t)
	from, to := t.source.address("src:"+t.source.Bucket), t.destination.address("dst:"+t.destination.Bucket)
	switch t.operation {
	case listing:
		return t.invoke(env, "lsf", "-R", "--fast-list", "--format", "ps", from)
	case streaming:
		return t.piped(env, "rcat", "dst:"+t.streamTarget())
	case comparing:
		return t.invoke(env, "check", "--size-only", "--fast-list", from, to)
	}
	args := []string{"copy", "--checksum", from, to}
	if t.small() || t.latency > 0 && t.shape.count > 1 {
		args = append(args, "--transfers", "64", "--checkers", "64", "--fast-list")
	}
	if t.from != disk {
		args = append(args, "--use-server-modtime")
	}
	return t.invoke(env, args...)
}

// juicefsSync returns the arguments with which every juicefs command begins. Its profiling port is
// turned off, and its metrics, which cannot be turned off, get a free loopback port.
func juicefsSync() []string {
	return []string{"sync", "--no-agent", "--metrics", "127.0.0.1:0", "--threads", "64"}
}

// juicefsCommand returns a juicefs sync command. The scheme minio selects HTTP, and the scheme s3
// selects HTTPS.
func juicefsCommand(t *trial) (command, error) {
	args := juicefsSync()
	if t.program.name == results.JuiceFSCheck {
		args = append(args, "--check-new")
	}
	scheme := strings.NewReplacer("http://", "minio://", "https://", "s3://")
	for _, s := range []*store{t.source, t.destination} {
		args = append(args, s.address(scheme.Replace(s.withCredentials())+"/"+s.Bucket+"/"))
	}
	return t.invoke([]string{"AWS_REGION=" + region}, args...)
}

func s5cmdCommand(t *trial) (command, error) {
	from := t.source.address("s3://" + t.source.Bucket + "/*")
	return t.invokeS5cmd("cp", from, t.destination.address("s3://"+t.destination.Bucket+"/"))
}

func (t *trial) invokeS5cmd(args ...string) (command, error) {
	env := []string{"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + accessKey, "AWS_REGION=" + region}
	endpoint := cmp.Or(t.source.Endpoint, t.destination.Endpoint)
	return t.invoke(env, append([]string{"--endpoint-url", endpoint, "--numworkers", "64"}, args...)...)
}

func mcEnv(t *trial) []string {
	return []string{"MC_HOST_src=" + t.source.withCredentials(), "MC_HOST_dst=" + t.destination.withCredentials()}
}

// mcCommand returns a command for mc, the MinIO client.
func mcCommand(t *trial) (command, error) {
	env := mcEnv(t)
	from := t.source.address("src/" + t.source.Bucket)
	if t.operation == listing {
		return t.invoke(env, "--quiet", "ls", "--recursive", from)
	}
	if t.operation == streaming {
		return t.piped(env, "--quiet", "pipe", "dst/"+t.streamTarget())
	}
	return t.invoke(env, "--quiet", "mirror", from, t.destination.address("dst/"+t.destination.Bucket))
}

// bareCommand is the first argument with which the benchmark runs itself as the bare client.
const bareCommand = "bare"

// floorCommand returns cp for a copy between directories, and the bare client for all other work.
func floorCommand(t *trial) (command, error) {
	if t.from == disk && t.to == disk {
		return command{args: []string{"cp", "-r", t.source.Dir + "/.", t.destination.Dir}}, nil
	}
	job := bare.Job{From: t.source.Location, To: t.destination.Location, Objects: t.data.objects, Concurrency: 64, Key: accessKey, Region: region}
	if t.latency > 0 {
		job.Concurrency = 1024
	}
	if t.operation != copying {
		job.Pages = []string{""}
		for i := keysPerPage; i < t.shape.count; i += keysPerPage {
			job.Pages = append(job.Pages, sink.SyntheticKey(int64(i-1)))
		}
	}
	encoded, err := json.Marshal(job)
	if err != nil {
		return command{}, err
	}
	path := filepath.Join(t.dir, "job.json")
	if err := os.WriteFile(path, encoded, 0o600); err != nil {
		return command{}, err
	}
	return t.invoke(nil, bareCommand, path)
}

// runBare runs the job that floorCommand wrote to path.
func runBare(ctx context.Context, path string) error {
	encoded, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var job bare.Job
	if err := json.Unmarshal(encoded, &job); err != nil {
		return err
	}
	return bare.Run(ctx, job, os.Stdout)
}
