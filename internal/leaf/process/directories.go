package process

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// SystemDataDir is the default data directory for root and for the system service.
const SystemDataDir = "/var/lib/brigade"

// StateHome returns the default directory for Brigade's state, $XDG_STATE_HOME/brigade, following
// the XDG Base Directory Specification.
func StateHome(getenv func(string) string) (string, error) {
	if dir := getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "brigade"), nil
	}
	if runtime.GOOS == "windows" {
		if dir := getenv("LOCALAPPDATA"); dir != "" {
			return filepath.Join(dir, "brigade"), nil
		}
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("find state directory: %w; set HOME or XDG_STATE_HOME", err)
	}
	return filepath.Join(home, ".local", "state", "brigade"), nil
}

// DataDir returns the data directory of this machine's node. It uses given if that is not empty,
// then BRIGADE_DATA, and then the default.
func DataDir(getenv func(string) string, given string) (string, error) {
	if given == "" {
		given = getenv("BRIGADE_DATA")
	}
	if given == "" && runtime.GOOS != "windows" && os.Geteuid() == 0 {
		return SystemDataDir, nil
	}
	if given == "" {
		home, err := StateHome(getenv)
		if err != nil {
			return "", exitcode.FatalError(fmt.Errorf("%w, or pass --data", err))
		}
		return filepath.Join(home, "node"), nil
	}
	path, err := filepath.Abs(given)
	if err != nil {
		return "", exitcode.FatalError(fmt.Errorf("find data directory: %w", err))
	}
	if path == filepath.Dir(path) {
		return "", exitcode.BadFlag("data", "the data directory cannot be the root of a file system")
	}
	return path, nil
}
