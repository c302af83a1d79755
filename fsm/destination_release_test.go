package fsm

import (
	"slices"
	"strings"
	"testing"
)

func TestProtectedAfterARelease(t *testing.T) {
	var c ReleaseDestination
	given := func(s *scene) {
		s.entry.Protected, c = 1, ReleaseDestination{At: onS3("to/"), Nested: true, Selection: "s"}
	}
	call := func(s *scene) string {
		if s.releaseDestination(c) != nil {
			return "rejected"
		}
		return protectedKeys(s.entryOf("o", "to/"))
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"everything", nil, ""},
		{"all waves", func(s *scene) { s.entry.Only = pathsOf("a/", "b/") }, ""},
		{"a directory", func(s *scene) { c.At = onS3("to/a/") }, "bc"},
		{"a key", func(s *scene) { c.At = onS3("to/a/x/key") }, "bc"},
		{"a shorter key", func(s *scene) { c.At = onS3("to/a/x/k") }, "abc"},
		{"a deeper directory", func(s *scene) { c.At = onS3("to/a/x/key/y/") }, "abc"},
		{"one wave", func(s *scene) { c.At, s.entry.Only = onS3("to/a/"), pathsOf("a/", "b/") }, "b"},
		{"the only wave", func(s *scene) { c.At, s.entry.Only = onS3("to/a/"), pathsOf("a/") }, ""},
		{"this record", func(s *scene) { c.Nested = false }, ""},
		{"another record", func(s *scene) {
			c.At, c.Nested = onS3("to/a/"), false
			s.destinations = s.destinations.with(&c.At, []Writer{{Left: 1}})
		}, "abc"},
		{"except the record", func(s *scene) { c.Except, c.Selection = pathsOf("to/"), "" }, "abc"},
		{"except a directory", func(s *scene) { c.Except = pathsOf("to/b/", "c/") }, "b"},
		{"except what the cutover left out", func(s *scene) { c.Except, s.entry.Selection = pathsOf("to/b/"), "s" }, ""},
		{"except a wave", func(s *scene) {
			c.Except, c.Selection, s.entry.Only = pathsOf("to/b/", "to/c/"), "", pathsOf("a/", "b/")
		}, "b"},
		{"a record above ignores exceptions", func(s *scene) {
			c.At, c.Except = onS3("to/a/"), pathsOf("to/a/y/")
		}, "bc"},
		{"moved objects", func(s *scene) { c.Moves = true }, "abc"},
		{"one job", func(s *scene) { c.Job = "j" }, "abc"},
		{"a long ID", func(s *scene) { c.Job = strings.Repeat("j", maxName+1) }, "rejected"},
		{"a long path", func(s *scene) { c.At.Path = make([]byte, 2*maxKey+1) }, "rejected"},
		{"a long path at level 3", func(s *scene) { c.At.Path, s.level = make([]byte, 2*maxKey+1), 3 }, "abc"},
		{"too many parts", func(s *scene) {
			c.At, s.entry.Released = onS3("to/a/"), slices.Repeat(pathsOf("b/"), maxReleased)
		}, "rejected"},
	})
}

func TestEntryAfterARepeatedRelease(t *testing.T) {
	type result struct {
		moves, disowned bool
		exceptions      int
	}
	var c ReleaseDestination
	var part string
	given := func(s *scene) { c, part, s.entry.Moves = ReleaseDestination{}, "", true }
	call := func(s *scene) result {
		for range 2 {
			c.release(s.entry, []byte("to/"), []byte(part))
		}
		return result{s.entry.Moves, s.entry.Disowned, len(s.entry.Released) + len(s.entry.ReleasedMoves) + len(s.entry.Exempt)}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"a current job", nil, result{moves: true}},
		{"a removed job", func(s *scene) { s.entry.Left = 1 }, result{moves: true, disowned: true}},
		{"a nested release", func(s *scene) { s.entry.Left, c.Nested = 1, true }, result{moves: true}},
		{"an unprotected part", func(s *scene) { part = "a/" }, result{moves: true}},
		{"moved objects", func(s *scene) { c.Moves = true }, result{}},
		{"some moved objects", func(s *scene) { c.Moves, part = true, "a/" }, result{moves: true, exceptions: 1}},
		{"a job", func(s *scene) { c.Job, s.entry.Protected = "j", 1 }, result{moves: true, exceptions: 1}},
		{"a job without a switch", func(s *scene) { c.Job = "j" }, result{moves: true}},
	})
}
