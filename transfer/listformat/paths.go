package listformat

import (
	"fmt"
	"io"
	"net/url"
	"strings"
)

// CheckPaths refuses a list for a folder whose lines are absolute paths, or name its files in another spelling; has reports whether the folder
// holds a key. The text alone cannot tell: keys of a bucket may begin with a slash, and names of files may contain backslashes and blanks.
func CheckPaths(list io.Reader, has func(key string) bool) error {
	head, err := io.ReadAll(io.LimitReader(list, sampled))
	if err != nil {
		return fmt.Errorf("read the list: %w", err)
	}
	s := sampleOf(head, len(head) < sampled)
	if s.all(func(line string) bool { return strings.HasPrefix(line, "/") }) {
		return s.refuse(looksLike, "absolute paths", "?cut=/FOLDER/ after the name of the list, with the source's folder, or ?cut=/ to drop the slash alone")
	}
	for i, line := range s.lines {
		key, _, _ := strings.Cut(line, "\t")
		if slashed := strings.ReplaceAll(key, `\`, "/"); slashed != key && !has(key) && has(slashed) {
			return refuse(s.numbers[i], looksLike, "paths of Windows", `"/" between folders`)
		}
		if meant := respelled(key); meant != key && !has(key) && has(meant) {
			return refuse(s.numbers[i], `the source has no %.100q, but %.100q; wanted: each key exactly as it is`+asItStands, key, meant)
		}
	}
	return nil
}

// respelled is a key without what editors, shells and spreadsheets do to some lines of a list.
func respelled(key string) string {
	key = strings.TrimSpace(strings.TrimPrefix(key, "\ufeff"))
	key = strings.TrimPrefix(strings.Trim(key, `"'“”`), "./")
	if plain, err := url.PathUnescape(key); err == nil {
		key = plain
	}
	return strings.ReplaceAll(key, `\ `, " ")
}
