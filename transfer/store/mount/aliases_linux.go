package mount

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// AliasFinder returns a function that finds the other paths that expose a file or directory, or part of its
// contents, through bind mounts or additional mounts of its file system. It reads the mounts only once.
func AliasFinder() func(path string) []string {
	mounts, _ := Read() // Without the table, no aliases are known.
	return func(path string) []string { return aliasesIn(mounts, path) }
}

func aliasesIn(mounts []Mount, path string) (names []string) {
	f, err := os.OpenFile(path, unix.O_PATH, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	home, ok := findIn(mounts, IDOf(f))
	if !ok || !isWithin(path, home.Point) {
		return nil
	}
	inside := filepath.Join(home.Root, path[len(home.Point):])
	for _, m := range mounts {
		if m.Device != home.Device {
			continue
		}
		name, is := "", ""
		switch {
		case isWithin(inside, m.Root):
			name, is = filepath.Join(m.Point, inside[len(m.Root):]), path
		case isWithin(m.Root, inside):
			name, is = m.Point, filepath.Join(path, m.Root[len(inside):])
		}
		// Skip a path that leads to a different file, because another mount hides it.
		if name != path && sameFile(name, is) {
			names = append(names, name)
		}
	}
	return names
}

func sameFile(a, b string) bool {
	one, err := os.Stat(a)
	if err != nil {
		return false
	}
	two, err := os.Stat(b)
	return err == nil && os.SameFile(one, two)
}
