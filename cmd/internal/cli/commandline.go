package cli

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// CommandWith returns the end of a sentence such as "to repair them, run …": the current command
// line with extra flags, on a line of its own and quoted for a POSIX shell. An extra --set replaces
// earlier values of the same key. If the command line may contain a secret or is not printable, the
// text names only the extra flags. So it does if the command reads a pipe, because a pasted command
// would run without that input.
func (e *Env) CommandWith(extra ...string) string {
	end := slices.Index(e.Args, "--")
	if end < 0 {
		end = len(e.Args)
	}
	words := []string{"brigade"}
	for i := 0; i < end; i++ {
		flag := e.Args[i : i+1]
		name, value, joined := strings.Cut(flag[0], "=")
		key := flagKeys[name]
		if takesValue := name == "--set" || key != "" && name != "--delete" && name != "--update"; takesValue && !joined && i+1 < end {
			flag, value = e.Args[i:i+2], e.Args[i+1]
			i++
		}
		if name == "--set" {
			key, _, _ = strings.Cut(value, "=")
		}
		if key == "" || !setsKey(extra, key) {
			words = append(words, flag...)
		}
	}
	words = slices.Concat(words, extra, e.Args[end:])
	if slices.ContainsFunc(words, inheritedInput.MatchString) {
		return "the same command with " + cmdline.Join(extra...) + ", and give it the same input again"
	}
	if slices.ContainsFunc(words, mustNotPrint) || len(e.inline) > 0 { // Such a remote ends with the command.
		return "the same command with " + cmdline.Join(extra...)
	}
	return "this command:\n  " + cmdline.Join(words...)
}

// setsKey reports whether advised flags give a job key a new value.
func setsKey(flags []string, key string) bool {
	if slices.Contains(flags, "--max-delete") && (key == "delete.max" || key == "delete.max_share") {
		return true
	}
	return slices.ContainsFunc(flags, func(word string) bool { return strings.HasPrefix(word, key+"=") })
}

// flagKeys holds the job keys that advice sets, by the flag that would override a --set.
var flagKeys = map[string]string{
	"--min-age": "filter.min_age", "--max-age": "filter.max_age", "--since": "filter.since", "--delete": "delete.mode",
	"--update": "update", "--versions": "versions", "--compare": "compare", "--max-delete": "delete.max",
}

// CanPaste reports whether a command line is safe to print, and works if the user pastes it.
func (e *Env) CanPaste(args []string) bool {
	if e.secrets() != nil {
		return false
	}
	return !slices.ContainsFunc(args, mustNotPrint) && !slices.ContainsFunc(args, inheritedInput.MatchString)
}

// mustNotPrint reports whether an argument may contain a secret or a terminal escape.
func mustNotPrint(arg string) bool {
	key, value, _ := strings.Cut(strings.TrimPrefix(arg, "--set="), "=")
	isReference := strings.HasPrefix(value, "env:") || strings.HasPrefix(value, "file:")
	isSecret := conf.IsSecret(key) || strings.HasPrefix(key, "notify.")
	return isSecret && !isReference || store.RedactURLs(arg) != arg || strings.Contains(arg, "header.") || display.EscapeControls(arg) != arg
}

// inheritedInput matches an argument that names standard input or another inherited file descriptor,
// such as the result of a shell's <(command).
var inheritedInput = lazyre.New(`(^|-from=)-$|(^|[=:]|://)/(dev/stdin|(dev|proc/self)/fd/\d+)($|\?)`)
