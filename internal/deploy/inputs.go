package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// Spec describes what Deploy installs.
type Spec struct {
	KeyFile  string   // "" means cluster.key next to the host list; created if missing
	Config   string   // configuration file for all nodes; "" keeps each host's existing file
	Programs []string // binaries for other operating systems or architectures
	Upgrade  bool     // update and restart running nodes, one at a time

	// CheckConfig validates the file named by Config.
	CheckConfig func(file string) error
}

// loadInputs reads and validates everything that will be installed, before connecting to any host.
func (r *Rollout) loadInputs(spec Spec) error {
	list, err := r.opts.listFile()
	if err != nil {
		return err
	}
	r.keyFile = cmp.Or(spec.KeyFile, filepath.Join(filepath.Dir(list), "cluster.key"))
	// A missing key file is created later.
	if _, err := keyring.ReadKeys(r.keyFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exitcode.BadFlag("cluster-key-file", "%w", err)
	}
	if r.programs, err = loadPrograms(spec.Programs); err != nil {
		return err
	}
	if spec.Config != "" {
		if r.config, err = readConfig(spec.Config, spec.CheckConfig); err != nil {
			return err
		}
	}
	r.threads, err = readThreads(filepath.Join(filepath.Dir(list), "sys.properties"))
	return err
}

// readConfig reads a node configuration file and validates it with check.
func readConfig(name string, check func(file string) error) ([]byte, error) {
	info, err := os.Stat(name)
	if err == nil && (!info.Mode().IsRegular() || info.Size() > conf.MaxFile) {
		err = fmt.Errorf("%s is not a node configuration file", name)
	}
	var text []byte
	if err == nil {
		text, err = os.ReadFile(name)
	}
	if err != nil {
		return nil, exitcode.BadFlag("config", "%w", err)
	}
	return text, check(name)
}

// readThreads returns the per-machine concurrency from ossimport's sys.properties, or 0 if it is
// not set.
func readThreads(properties string) (int64, error) {
	text, err := fsutil.ReadLimited(properties, conf.MaxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, exitcode.UsageError(err)
	}
	m, err := ossimport.ReadMachine(properties, text)
	if err != nil {
		return 0, exitcode.UsageError(err)
	}
	return m.Threads, nil
}

// warnExposed prints a warning for each secret file that other users can access.
func (o *Options) warnExposed(files ...string) {
	for _, file := range files {
		const others = 0o077
		if info, err := os.Stat(file); err == nil && runtime.GOOS != "windows" && info.Mode().Perm()&others != 0 {
			fmt.Fprintf(o.Warnings, "warning: %s is accessible to other users (mode %04o); restrict it with chmod 600\n", display.EscapeControls(file), info.Mode().Perm())
		}
	}
}
