// Package oldtools does the work of the scripts in deploy/oldtools that has no ctl command. It forms
// a cluster from osstransfer's machines_ip.cfg, applies the mail settings of ts.cfg, and keeps the
// failure lists in the tool's directory up to date. DESIGN.md has the rules.
package oldtools

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/internal/job/export"
)

const listName = "machines_ip.cfg"

// programDirs names the directory in which Brigade ships the scripts, and those to which users copy
// them. Logs and lists do not belong there.
var programDirs = []string{"oldtools", "bin", "sbin"}

// Home is the directory of an installation of ossimport or osstransfer.
type Home struct {
	Dir  string // absolute
	Tool string // export.Ossimport or export.Osstransfer
}

// FindHome returns the installation to which the script in scriptDir belongs. ok is false if the
// script is run from a directory for programs, outside any installation.
func FindHome(tool, scriptDir, workingDir string) (h Home, ok bool) {
	candidates := []string{scriptDir}
	if tool == export.Osstransfer { // ossimport's scripts have OSS_IMPORT_HOME instead.
		candidates = append(candidates, workingDir)
	}
	for _, dir := range candidates {
		if firstExisting(dir, "conf", "job.cfg", listName) != "" {
			return Home{dir, tool}, true
		}
	}
	return Home{scriptDir, tool}, !slices.Contains(programDirs, filepath.Base(scriptDir))
}

// firstExisting returns the path of the first of the names that exists in dir, or "".
func firstExisting(dir string, names ...string) string {
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// logName returns the name of the log in the tool's manual.
func (h Home) logName() string {
	if h.Tool == export.Ossimport {
		return "import.log"
	}
	return "log-jobmanager.txt"
}

// inLogs returns the path of a file in the directory logs, which it creates if necessary.
func (h Home) inLogs(name string) (string, error) {
	dir := filepath.Join(h.Dir, "logs")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("create the log directory: %w", err)
	}
	return filepath.Join(dir, name), nil
}

// LogFile returns the path of the installation's log, after checking that it can be written.
func (h Home) LogFile() (string, error) {
	f, err := h.openLog()
	if err != nil {
		return "", err
	}
	return f.Name(), f.Close()
}

func (h Home) openLog() (*os.File, error) {
	name, err := h.inLogs(h.logName())
	if err != nil {
		return nil, err
	}
	return os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
}

// Write appends to the log. It opens the file each time, because the node rotates it.
func (h Home) Write(p []byte) (int, error) {
	f, err := h.openLog()
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Write(p)
}

// Lists returns the installation's failure lists.
func (h Home) Lists() export.Automatic { return export.Automatic{Dir: h.Dir, Format: h.Tool} }
