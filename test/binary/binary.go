// Package binary builds the real program for tests, and provides a clean environment to run it in.
package binary

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const timeScaleVariable = "TEST_TIME_SCALE"

// LinkFlags are the linker flags of the program that tests run. They enable ShortLeases and
// PatientStop.
const LinkFlags = "-s -w -X github.com/bucketbrigade/brigade/cmd/internal/tree.timeScaleVariable=" + timeScaleVariable

// ShortLeases is an environment variable that halves a node's lease and election times. All nodes of
// a cluster must agree on it. A program that was built without LinkFlags ignores it.
const ShortLeases = timeScaleVariable + "=0.5"

// PatientStop is an environment variable that gives a command with --watch three minutes to apply its
// last changes after a signal, instead of five seconds. It is not meant for nodes.
const PatientStop = timeScaleVariable + "=36"

// Find returns the path in BRIGADE_BIN if that is set. Otherwise it builds the program in dir and
// returns its path.
func Find(dir string) (string, error) {
	if path := os.Getenv("BRIGADE_BIN"); path != "" {
		return path, nil
	}
	return Build("cmd/brigade", filepath.Join(dir, "brigade"))
}

// Build builds one of this module's commands, writes it to path and returns path. It takes its flags
// from the environment, as go test did, so that no package is compiled a second time.
func Build(pkg, path string) (string, error) {
	cmd := exec.Command("go", "build", "-ldflags="+LinkFlags, "-o", path, "github.com/bucketbrigade/brigade/"+pkg)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}

// Main implements TestMain for a package that runs the program. It calls run with the program's
// path and a scratch directory, and exits with the code that run returns.
func Main(run func(program, dir string) (code int, err error)) {
	// go test cannot see that these tests depend on the program's source. Without a log of the files
	// that a test has opened, it does not cache the result. Package testing defines the flag.
	flag.Parse()
	_ = flag.Set("test.testlogfile", "")

	code, err := withProgram(run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func withProgram(run func(program, dir string) (int, error)) (int, error) {
	dir, err := os.MkdirTemp("", "brigade-test-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	// Tests of missing permissions run the program as another user.
	if err := os.Chmod(dir, 0o755); err != nil {
		return 1, err
	}
	program, err := Find(dir)
	if err != nil {
		return 1, err
	}
	return run(program, dir)
}

// UseScratch moves temporary files to the directory in BRIGADE_SCRATCH, if that is set. The
// directory is usually in memory, where creating and syncing files is cheaper.
func UseScratch() error {
	if scratch := os.Getenv("BRIGADE_SCRATCH"); scratch != "" {
		return os.Setenv("TMPDIR", scratch)
	}
	return nil
}

// Environment returns this process's environment without the variables that affect settings,
// credentials or proxies. It keeps SSL_CERT_FILE and AWS_CA_BUNDLE, because the program must work
// when they are set.
func Environment() (env []string) {
	for _, e := range os.Environ() {
		name, _, _ := strings.Cut(e, "=")
		name = strings.ToUpper(name)
		switch {
		case strings.HasPrefix(name, "BRIGADE_"), strings.HasSuffix(name, "_PROXY"),
			strings.HasPrefix(name, "GOOGLE_"), name == "STORAGE_EMULATOR_HOST",
			strings.HasPrefix(name, "AWS_") && name != "AWS_CA_BUNDLE":
		case name == "GOGC": // The suites set it for the tests, but the program must run as it does for users.
		default:
			env = append(env, e)
		}
	}
	return append(env, "AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null")
}
