//go:build integration && linux

package stories_test

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	numberRange = regexp.MustCompile(`^(.*)\{(\d+)\.\.(\d+)\}(.*)$`)
	replacedDir = regexp.MustCompile(`\.brigade-replaced/[^/]+`)
)

// expand replaces each path that has a range, such as f{1..3}, with one path per number.
func (s *story) expand(paths []string) (expanded []string) {
	for _, name := range paths {
		match := numberRange.FindStringSubmatch(name)
		if match == nil {
			expanded = append(expanded, name)
			continue
		}
		for n := s.number(match[2]); n <= s.number(match[3]); n++ {
			expanded = append(expanded, match[1]+strconv.Itoa(n)+match[4])
		}
	}
	return expanded
}

func (s *story) write(paths []string) {
	var modified time.Time
	if paths[0] == "-old" {
		modified, paths = time.Now().AddDate(-1, 0, 0), paths[1:]
	}
	for _, name := range s.expand(paths) {
		s.writes++
		content := fmt.Sprintf("%s, write %04d\n", path.Base(name), s.writes)
		s.Check(s.locate(name).write(content, modified))
	}
}

func (s *story) delete(paths []string) {
	for _, name := range s.expand(paths) {
		s.Check(s.locate(name).remove())
	}
}

func (s *story) read(dir string) map[string]string {
	files, err := s.locate(dir).readAll()
	s.Check(err)
	return files
}

func (s *story) download(args []string) {
	for key, content := range s.read(args[0]) {
		s.Check(s.locate(path.Join(args[1], key)).write(content, time.Time{}))
	}
}

func (s *story) await(wantGone bool, paths []string) {
	pending := s.expand(paths)
	isDone := func(name string) bool {
		_, err := os.Stat(s.MkAbs(name))
		return os.IsNotExist(err) == wantGone
	}
	done := eventually(func() bool {
		pending = slices.DeleteFunc(pending, isDone)
		return len(pending) == 0
	})
	if !done {
		s.Fatalf("still waiting for %v after %v", pending, timeout)
	}
}

func (s *story) holds(args []string) {
	want := map[string]string{}
	for _, dir := range args[1:] {
		files := s.read(dir)
		if len(files) == 0 {
			s.Fatalf("%s is empty, so the comparison would prove nothing", dir)
		}
		maps.Copy(want, files)
	}
	got := numberReplacedDirs(s.read(args[0]))
	if lines := differences(got, numberReplacedDirs(want)); len(lines) > 0 {
		s.Fatalf("%s differs from %v:\n%s", args[0], args[1:], strings.Join(lines, "\n"))
	}
}

// numberReplacedDirs renames the subdirectories of .brigade-replaced, whose names start with a time.
func numberReplacedDirs(files map[string]string) map[string]string {
	renamed, numbers := map[string]string{}, map[string]int{}
	rename := func(dir string) string {
		if numbers[dir] == 0 {
			numbers[dir] = len(numbers) + 1
		}
		return ".brigade-replaced/" + strconv.Itoa(numbers[dir])
	}
	for _, key := range slices.Sorted(maps.Keys(files)) {
		renamed[replacedDir.ReplaceAllStringFunc(key, rename)] = files[key]
	}
	return renamed
}

func differences(got, want map[string]string) (lines []string) {
	for key, wanted := range want {
		content, exists := got[key]
		if !exists {
			lines = append(lines, key+" is missing")
		} else if content != wanted {
			lines = append(lines, fmt.Sprintf("%s is %q, want %q", key, content, wanted))
		}
	}
	for key := range got {
		if _, wanted := want[key]; !wanted {
			lines = append(lines, key+" should not exist")
		}
	}
	slices.Sort(lines)
	return lines
}
