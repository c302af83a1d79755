package replay

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Recorded returns the final hashes in an unpacked archive, by data directory.
func Recorded(dir string) (map[string]Hash, error) {
	text, err := os.ReadFile(filepath.Join(dir, "state.json"))
	if err != nil {
		return nil, err
	}
	var hashes map[string]Hash
	if err := json.Unmarshal(text, &hashes); err != nil {
		return nil, fmt.Errorf("decode state.json: %w", err)
	}
	return hashes, nil
}

// TraceAll returns the Trace of each data directory in an unpacked archive, after a line with the
// directory's name. It omits the replicas of a directory.
func TraceAll(dir string) (string, error) {
	hashes, err := Recorded(dir)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	seen := map[Hash]bool{}
	for _, data := range slices.Sorted(maps.Keys(hashes)) {
		if seen[hashes[data]] {
			continue
		}
		seen[hashes[data]] = true
		trace, err := Trace(filepath.Join(dir, data), hashes[data].Index)
		if err != nil {
			return "", fmt.Errorf("%s: %w", data, err)
		}
		text.WriteString(data + "\n" + trace)
	}
	return text.String(), nil
}
