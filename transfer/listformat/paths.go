package listformat

import (
	"fmt"
	"io"
	"strings"
)

// CheckPaths refuses a list for a folder whose lines are absolute paths or paths of Windows; has reports whether the folder holds a key.
// The text alone cannot tell: keys of a bucket may begin with a slash, and names of files may contain backslashes.
func CheckPaths(list io.Reader, has func(key string) bool) error {
	head, err := io.ReadAll(io.LimitReader(list, sampled))
	if err != nil {
		return fmt.Errorf("read the list: %w", err)
	}
	s := sampleOf(head, len(head) < sampled)
	if s.all(func(line string) bool { return strings.HasPrefix(line, "/") }) {
		return s.refuse(looksLike, "absolute paths", "?cut=/FOLDER/ after the name of the list, with the source's folder, or ?cut=/ to drop the slash alone")
	}
	if !s.all(func(line string) bool { return !strings.Contains(line, "/") }) {
		return nil
	}
	for i, line := range s.lines {
		key, _, _ := strings.Cut(line, "\t")
		if strings.Contains(key, `\`) && !has(key) && has(strings.ReplaceAll(key, `\`, "/")) {
			return refuse(s.numbers[i], looksLike, "paths of Windows", `"/" between folders`)
		}
	}
	return nil
}
