package conf

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestLargeFilesAreRefusedUnparsed: the parser takes time by the square of what is in a mapping or a list. If it got one of these, the
// test would not end.
func TestLargeFilesAreRefusedUnparsed(t *testing.T) {
	repeat := func(format string, size int) string {
		var b strings.Builder
		for i := 0; b.Len() < size; i++ {
			fmt.Fprintf(&b, format, i)
		}
		return b.String()
	}
	const size = 400 << 10
	for name, test := range map[string]struct{ text, want string }{
		"keys":         {"type: copy\n" + repeat("key%d: 1\n", size), "job:2:1: key0: unknown key"},
		"keys of JSON": {"{" + repeat(`"key%d":1,`, size) + `"last":1}`, "more than 200 keys"},
		"keys within":  {"filter:\n" + repeat("  key%d: 1\n", size), "job:2:3: filter.key0: unknown key"},
		"marked keys":  {repeat("? key%d\n", size), "job:1:"},
		"items":        {"filter:\n  include:\n" + repeat("  - %d\n", size), "more than 50000 YAML tokens"},
		"items, flow":  {"filter: {include: [" + repeat("%d,", size) + "a]}", "more than 50000 YAML tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse("job", []byte(test.text)); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%.200v, want %s", err, test.want)
			}
		})
	}
	if n := len(keyTable()); n >= maxKeys {
		t.Errorf("the format has %d keys; the parser gets %d", n, maxKeys)
	}
	many := "source: /a\ndestination: /b\n" // mappings of either are wanted; it is the count that passes
	if _, err := Parse("job", []byte(repeat("# remark %d\n", 100<<10)+many)); err == nil || strings.Contains(err.Error(), "more than") {
		t.Errorf("Parse() of a file with many comments: error = %v, want an error other than a size limit", err)
	}
}

// The bound covers all allocations, so the memory that is in use at one time is far lower.
func TestRejectedFilesCostLittleMemory(t *testing.T) {
	const size, maxAllocated = 1_000_000, 80 << 20
	fill := func(text string) string { return strings.Repeat(text, size/len(text)) }
	var indented strings.Builder
	for depth := 0; indented.Len() < size; depth++ {
		indented.WriteString(strings.Repeat(" ", depth) + "a:\n")
	}
	for name, text := range map[string]string{
		"brackets": fill("["), "braces": fill("{"), "dashes": fill("- "), "blocks": indented.String(),
		"flat": "a: [" + fill("1,"), "keys": fill("a: "), "reserved": fill("@"),
		"late":     strings.Repeat(" ", 200_000) + strings.Repeat("[", 800_000),
		"long key": strings.Repeat("k", 100_000) + ": [" + strings.Repeat("a,", 20_000) + "a]",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Parse("job", []byte(text))
		runtime.ReadMemStats(&after)
		if got := after.TotalAlloc - before.TotalAlloc; err == nil || got > maxAllocated {
			t.Errorf("Parse(%s) = %.80v after allocating %d MiB, want an error within %d MiB", name, err, got>>20, maxAllocated>>20)
		}
	}
}

// The parts that tokenize examines may end inside a string.
func TestLongStringsAreNotTokens(t *testing.T) {
	long := strings.Repeat("[,", 100_000)
	for _, value := range []string{`"` + long + `"`, "'" + long + "'", "|-\n  " + long} {
		root, err := readYAML("job", []byte("key: "+value))
		if err != nil || root.fields[0].val.text != long {
			t.Errorf("readYAML(%.10s...) = %.80v, want the whole string", value, err)
		}
	}
}
