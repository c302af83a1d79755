//go:build integration

package released

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/test/ports"
)

// inputFiles is the working directory of every command line.
var inputFiles = map[string]string{
	"src/a.jpg": "photo", "src/a,b.csv": "1,2", "src/Invoice, 1.pdf": "invoice", "src/other.pdf": "another document",
	"src/key.pem": "secret", "src/x.tmp": "scratch", "src/lib/core/x.c": "code", "src/lib/run.log": "log",
	"src/docs/Smith, John/cv.txt": "career", "src/Icon\r": "icon",

	"in/keys": "a.jpg\nlib/run.log\n", "in/keys-crlf": "a.jpg\r\n\r\nlib/run.log\r\n",
	"in/keys-some": "a.jpg\nmissing\n", "in/keys-none": "missing\n",
	"in/keys.csv": "key,size,note\r\na.jpg,5,\"{\n \"\"b\"\": [1,2,3]\n}\"\r\nkey.pem,6,x\r\n",

	"in/plain.yaml":    jobFile + "id: plain\ncompare: size\ntask: {objects: 2}\n",
	"in/filter.yaml":   jobFile + "filter: {include: ['*.pdf', 'lib/**'], exclude: ['*.log'], min_size: 5}\n",
	"in/entry.yaml":    jobFile + "filter: {include: ['Invoice, *.pdf']}\n",
	"in/string.yaml":   jobFile + "filter: {exclude: '*,*'}\n",
	"in/comment.yaml":  jobFile + "verify: size # 只比大小，compare：默认\n",
	"in/nomail.yaml":   jobFile + "notify: {mail: ''}\n",
	"in/odd-name.yaml": "source: {url: src}\ndestination: {url: out/$web}\n",
	"in/unknown.yaml":  jobFile + "filters: {}\n",

	"in/rules":       "- *.log\n+ lib/**\n- *\n",
	"in/move.yaml":   jobFile + "move: {enabled: true}\nfilter: {include: ['*.jpg']}\n",
	"in/preset.yaml": jobFile + "preset: migrate\n",
	"in/aws.yaml":    jobFile + "filter: {patterns: aws, exclude: ['*'], include: ['*.log']}\n",

	"in/keys-quoted": "\"a.jpg\"\n",

	"in/gate":        "#!/bin/sh\n",
	"in/rclone.conf": "[cloud]\ntype = b2\naccount = reader\nkey = not-a-secret-1\n",
}

const jobFile = "source: {url: src}\ndestination: {url: dst}\n"

// once returns the steps of a single import.
func once(args ...string) [][]string { return [][]string{args} }

// copyWith returns the steps of a single import from src to dst.
func copyWith(flags ...string) [][]string { return once(append([]string{"src", "dst"}, flags...)...) }

// copyThen returns the steps of a plain copy, followed by an import with flags.
func copyThen(flags ...string) [][]string { return append(copyWith(), copyWith(flags...)...) }

// Reasons for differences that several rows share.
var (
	refusedIn05     = map[string]string{"0.5.0": "0.5.0 rejected this valid input"}
	splitIn05       = map[string]string{"0.5.0": "0.5.0 split the pattern at the comma"}
	literalIn04     = map[string]string{"0.4.0": "0.4.0 read the list as one pattern, which matched nothing"}
	directoryIn04   = map[string]string{"0.4.0": "0.4.0 created a directory with this name"}
	noDeleteIn04    = map[string]string{"0.4.0": "0.4.0 has no --delete"}
	nothingIsCopied = []string{}
)

// directoriesWereCopied returns the differences for an exclude whose wildcard matches a directory.
func directoriesWereCopied() map[string]string {
	differs := map[string]string{"0.5.0": splitIn05["0.5.0"]}
	for _, version := range []string{"0.4.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"} {
		differs[version] = "the wildcard did not exclude the contents of a directory"
	}
	return differs
}

// bothIgnored returns the differences for a filter that neither release applied.
func bothIgnored() map[string]string {
	const reason = "the filter matched nothing, and the excluded files were copied"
	return map[string]string{"0.4.0": reason, "0.5.0": reason}
}

var (
	sourceChanges = map[string]string{"src/a.jpg": "edited photo", "src/new.txt": "new", "src/x.tmp": ""}
	sameSizeEdit  = map[string]string{"src/a.jpg": "PHOTO"}
)

var commandLines = slices.Concat(importLines,
	introducedIn("0.7.0", linesOf07), introducedIn("0.8.0", linesOf08), introducedIn("0.9.0", linesOf09),
	introducedIn("0.10.0", linesOf010), introducedIn("0.11.0", linesOf011))

// importLines holds the uses of brigade import, which every release has.
var importLines = []commandLine{
	// Locations.
	{name: "directory", steps: copyWith()},
	{name: "trailing slashes", steps: once("src/", "dst/")},
	{name: "one file", steps: once("src/a.jpg", "dst"), files: []string{"dst/a.jpg"}},
	{name: "missing source", steps: once("none", "dst"), code: 1},
	{name: "time in destination", steps: once("src/lib", "backup-2026-12-26T04:00:00/"), differs: refusedIn05},
	{name: "title in destination", steps: once("src/lib", "Re: invoices"), differs: refusedIn05},
	{name: "colon in destination", steps: once("src/lib", "Chapter1:Intro"), differs: refusedIn05},
	{name: "dollar in destination", steps: once("src/lib", "out/$web"), differs: refusedIn05},
	{name: "star in destination", steps: once("src/lib", "5* hotels"), differs: refusedIn05},
	{name: "tilde in destination", steps: once("src/lib", "~backup"), differs: refusedIn05},
	{name: "partition in destination", steps: once("src/lib", "out/year=2024,region=eu"), differs: refusedIn05},
	{name: "odd source", steps: [][]string{{"src/lib", "./~v1:2"}, {"~v1:2", "dst"}}, differs: refusedIn05},
	{name: "forced name", steps: once("src/lib", "./$HOME")},
	{name: "variable", steps: once("src", "$HOME/x"), code: 2, differs: directoryIn04},
	{name: "variable in braces", steps: once("src", "out/${DAY}"), code: 2, differs: directoryIn04},
	{name: "home", steps: once("src", "~/x"), code: 2, differs: directoryIn04},
	{name: "mistyped URL", steps: once("src", "s3:/bucket"), code: 2, differs: directoryIn04},
	{name: "remote directory", steps: once("src", "nas:/volume1"), code: 2, differs: directoryIn04},
	{name: "remote user", steps: once("src", "ann@nas:backup"), code: 2, differs: directoryIn04},
	{name: "bucket and back", steps: [][]string{{"src", "BUCKET/p/"}, {"BUCKET/p", "dst"}}},
	{name: "time in prefix", steps: once("src/lib", "BUCKET/2026-12-26T04:00:00/")},
	{name: "dollar in prefix", steps: once("src/lib", "BUCKET/$web/"), differs: refusedIn05},
	{name: "star in prefix", steps: [][]string{{"src/lib", "BUCKET/5* hotels/"}, {"BUCKET/5* hotels/", "dst"}}, differs: refusedIn05},
	{name: "variable in prefix", steps: once("src/lib", "BUCKET/${DAY}/"), code: 2, differs: directoryIn04},

	// Filters.
	{name: "include", steps: copyWith("--include", "*.jpg"), files: []string{"dst/a.jpg"}},
	{name: "repeated exclude", steps: copyWith("--exclude", "*.tmp", "--exclude", "lib/**")},
	{name: "braces", steps: copyWith("--include", "*.{jpg,pem}"), files: []string{"dst/a.jpg", "dst/key.pem"}},
	{name: "include and exclude", steps: copyWith("--include", "lib/**", "--exclude", "*.log")},
	{name: "minimum size", steps: copyWith("--min-size", "7")},
	{name: "malformed pattern", steps: copyWith("--exclude", "["), code: 2},
	{name: "comma between words", steps: copyWith("--exclude", "a,b.csv")},
	{name: "any name with a comma", steps: copyWith("--exclude", "*,*"), differs: directoriesWereCopied()},
	{name: "comma before an extension", steps: copyWith("--include", "*,*.csv"), differs: splitIn05},
	{name: "comma in a directory", steps: copyWith("--include", "docs/Smith, John/**"), differs: splitIn05},
	{name: "comma after a word", steps: copyWith("--include", "Invoice, *.pdf"), differs: refusedIn05},
	{name: "comma between classes", steps: copyWith("--include", "*[a-z],[a-z]*"), files: []string{"dst/a,b.csv"},
		differs: splitIn05},
	{name: "macOS icon file", steps: copyWith("--include", "Icon\r"), files: []string{"dst/Icon\r"},
		differs: map[string]string{"0.5.0": "0.5.0 trimmed the pattern"}},
	{name: "escaped comma", steps: copyWith("--include", `Invoice\, *.pdf`), files: []string{"dst/Invoice, 1.pdf"}},
	{name: "list in a flag", steps: copyWith("--exclude", "*.tmp,*.log"), differs: literalIn04},
	{name: "list with a word", steps: copyWith("--exclude", "*.tmp, key.pem, docs"), differs: literalIn04},
	{name: "names that end in a space", steps: copyWith("--exclude", "* "),
		differs: map[string]string{"0.5.0": "0.5.0 trimmed the pattern and excluded everything"}},
	{name: "directory name", steps: copyWith("--exclude", "core"),
		differs: map[string]string{"0.4.0": "a directory name covers its contents"}},
	{name: "pattern file", steps: copyWith("--include", "*.p??", "--exclude", "# private\r\n*.pem\r\n\r\nInvoice*\r"),
		files: []string{"dst/other.pdf"}, differs: bothIgnored()},
	{name: "rclone rule", steps: copyWith("--exclude", "- *.pem"),
		differs: map[string]string{"0.6.0": "0.6.0 rejected the pattern"}},
	{name: "wrong separator", steps: copyWith("--exclude", "*.tmp;*.log"), code: 2, differs: literalIn04},

	// Flags and --set.
	{name: "set a list", steps: copyWith("--set", "filter.exclude=*.tmp,key.pem")},
	{name: "set several keys", steps: copyWith("--set", "verify=size", "--set", "task.objects=2", "--id", "x")},
	{name: "set no mail", steps: copyWith("--set", "notify.mail="), differs: refusedIn05},
	{name: "set an unknown key", steps: copyWith("--set", "filter.exlude=x"), code: 2},
	{name: "set without effect", steps: copyThen("--type", "verify", "--set", "preserve.tags=true"), differs: refusedIn05},
	{name: "empty flag", steps: copyWith("--since", ""), code: 2,
		differs: map[string]string{"0.4.0": "an empty value is taken for an unset variable"}},
	{name: "dry run", steps: copyWith("--dry-run"), files: nothingIsCopied},
	{name: "json", steps: copyWith("--json", "--concurrency", "2", "--verify", "none")},
	{name: "file modes", steps: copyWith(), modes: true, differs: map[string]string{"0.4.0": "file modes are kept"}},

	// Key lists.
	{name: "key list", steps: copyWith("--set", "filter.keys_from=in/keys"), files: []string{"dst/a.jpg", "dst/lib/run.log"}},
	{name: "key list with CRLF", steps: copyWith("--set", "filter.keys_from=in/keys-crlf")},
	{name: "table with a cell of several lines", steps: copyWith("--set", "filter.keys_from=in/keys.csv"),
		files: []string{"dst/a.jpg", "dst/key.pem"}, differs: map[string]string{"0.4.0": "0.4.0 does not read tables"}},
	{name: "key list and filter", steps: copyWith("--set", "filter.keys_from=in/keys", "--exclude", "*.log")},
	{name: "key list with a missing key", steps: copyWith("--set", "filter.keys_from=in/keys-some")},
	{name: "key list of missing keys", steps: copyWith("--set", "filter.keys_from=in/keys-none"), code: 3,
		differs: map[string]string{"0.4.0": "a list with no existing key fails"}},

	// Verify and list jobs.
	{name: "verify", steps: copyThen("--type", "verify")},
	{name: "verify after changes", steps: copyThen("--type", "verify"), between: sourceChanges, code: 4},
	{name: "list", steps: once("--type", "list", "src"), stdout: true},
	{name: "list with a filter", steps: once("--type", "list", "src", "--include", "*.pdf"), stdout: true},
	{name: "list with a destination", steps: copyWith("--type", "list"), stdout: true, differs: refusedIn05},
	{name: "list with a bandwidth", steps: once("--type", "list", "src", "--set", "limits.bandwidth=1M"), stdout: true,
		differs: refusedIn05},

	// Job files.
	{name: "job file", steps: once("in/plain.yaml")},
	{name: "job file with a filter", steps: once("in/filter.yaml")},
	{name: "job file and flags", steps: once("in/filter.yaml", "--exclude", "other.pdf", "--set", "destination.url=out")},
	{name: "comma in a list entry", steps: once("in/entry.yaml"), files: []string{"dst/Invoice, 1.pdf"}},
	{name: "comma in a string", steps: once("in/string.yaml"), differs: directoriesWereCopied()},
	{name: "Chinese comment", steps: once("in/comment.yaml"), differs: refusedIn05},
	{name: "empty mail address", steps: once("in/nomail.yaml"), differs: refusedIn05},
	{name: "odd name in a job file", steps: once("in/odd-name.yaml"), differs: refusedIn05},
	{name: "unknown key in a job file", steps: once("in/unknown.yaml"), code: 2},

	// Second passes.
	{name: "second pass", steps: copyThen(), between: sourceChanges},
	{name: "second pass after a same-size edit", steps: copyThen(), between: sameSizeEdit},
	{name: "second pass by size", steps: copyThen("--compare", "size"), between: sameSizeEdit},
	{name: "second pass for missing keys", steps: copyThen("--compare", "missing"), between: sourceChanges},
	{name: "second pass since a date", steps: copyThen("--since", "2022-01-01"), between: sourceChanges},
	{name: "second pass with a wider filter", steps: append(copyWith("--include", "*.jpg"), copyWith()...)},
	{name: "restart", steps: copyThen("--restart"), between: sourceChanges},
	{name: "delete", steps: copyThen("--delete", "--set", "delete.max_share=50%"), between: sourceChanges, differs: noDeleteIn04},
	{name: "delete with a list of excludes", between: sourceChanges, differs: noDeleteIn04,
		steps: copyThen("--delete", "--set", "delete.max_share=50%", "--exclude", "*.tmp,*.log")},
}

// introducedIn marks lines as complete commands that no release before version has.
func introducedIn(version string, lines []commandLine) []commandLine {
	for i := range lines {
		lines[i].since, lines[i].commands = version, true
	}
	return lines
}

// commands returns one step for each line, whose arguments are separated by spaces.
func commands(lines ...string) (steps [][]string) {
	for _, line := range lines {
		steps = append(steps, strings.Fields(line))
	}
	return steps
}

// finalFlags finish a migration. The report differs in every run, so it goes where it is not compared.
const finalFlags = " --final --yes -o in/report.html"

var (
	libCopies  = []string{"dst/core/x.c", "dst/run.log"}
	libSources = []string{"src/lib/core/x.c", "src/lib/run.log"}
	logIsGone  = map[string]string{"src/lib/run.log": ""}
)

var linesOf07 = []commandLine{
	// Moves.
	{name: "move", steps: commands("move src/lib dst"), files: libCopies, removed: libSources},
	{name: "move with a filter", steps: commands("move src dst --include *.jpg"),
		files: []string{"dst/a.jpg"}, removed: []string{"src/a.jpg"}},
	{name: "move as a dry run", steps: commands("move src dst --dry-run"), files: nothingIsCopied},
	{name: "move after a copy", steps: commands("copy src/lib dst", "move src/lib dst --prune-dirs"),
		files: libCopies, removed: libSources},
	{name: "move through a bucket", steps: commands("move src/lib BUCKET/p/ --accept-loss all", "move BUCKET/p/ dst"),
		files: libCopies, removed: libSources},
	{name: "move in a job file", steps: commands("import in/move.yaml"),
		files: []string{"dst/a.jpg"}, removed: []string{"src/a.jpg"}},
	{name: "move that deletes", steps: commands("move src dst --set delete.mode=apply"), code: 2, files: nothingIsCopied},
	{name: "sync after a move", between: map[string]string{"src/lib/new": "new"},
		steps: commands("move src/lib dst", "sync src/lib dst --set delete.max_share=100%"),
		files: []string{"dst/core/x.c", "dst/new", "dst/run.log"}, removed: libSources},

	// Migrations.
	{name: "migrate", steps: commands("migrate src/lib dst"), files: libCopies},
	{name: "migrate as a dry run", steps: commands("migrate src dst --dry-run"), files: nothingIsCopied},
	{name: "migrate to a bucket", steps: commands("migrate src/lib BUCKET/p/" + finalFlags),
		files: []string{"BUCKET/p/core/x.c", "BUCKET/p/run.log"}},
	{name: "last pass", between: sourceChanges,
		steps: commands("migrate src dst", "migrate src dst --set delete.max_share=50%"+finalFlags)},
	{name: "last pass without confirmation", steps: commands("migrate src dst --final"), code: 2, files: nothingIsCopied},
	{name: "migrate after the switch", between: map[string]string{"dst/run.log": "written by an application"},
		steps: commands("migrate src/lib dst"+finalFlags, "migrate src/lib dst --yes"), code: 4},
	{name: "migrate after a rehearsal", between: map[string]string{"dst/run.log": "written by an application"},
		steps: commands("migrate src/lib dst"+finalFlags, "migrate src/lib dst --release --yes")},
	{name: "preset in a job file", steps: commands("import in/preset.yaml")},

	// Single objects.
	{name: "copyto", steps: commands("copyto src/a.jpg dst/b.jpg"), files: []string{"dst/b.jpg"}},
	{name: "cat", steps: commands("copyto src/a.jpg BUCKET/b.jpg", "cat BUCKET/b.jpg"), stdout: true},
	{name: "cat of a missing file", steps: commands("cat src/none"), code: 1},
	{name: "rm", steps: commands("rm src/x.tmp"), removed: []string{"src/x.tmp"}},
	{name: "rm beyond the limits", steps: commands("rm -r src/lib"), code: 3},
	{name: "rm with a higher limit", steps: commands("rm -r src/lib --yes --set delete.max_share=100%"),
		removed: libSources},
	{name: "one-way check", steps: commands("copy src/lib dst", "check src/lib dst --one-way"), between: logIsGone},

	// Other tools' patterns and commands.
	{name: "rclone patterns", steps: commands("copy src dst --patterns rclone --include run.log --exclude *.log"),
		files: []string{"dst/lib/run.log"}},
	{name: "rclone patterns in any case", steps: commands("copy src dst --patterns rclone --ignore-case --include *.JPG"),
		files: []string{"dst/a.jpg"}},
	{name: "aws patterns", steps: commands("copy src dst --patterns aws --exclude * --include *.log"),
		files: []string{"dst/lib/run.log"}},
	{name: "aws patterns in a job file", steps: commands("import in/aws.yaml"), files: []string{"dst/lib/run.log"}},
	{name: "filter rule", steps: once("copy", "src/lib", "dst", "--filter", "- *.log"), files: []string{"dst/core/x.c"}},
	{name: "filter file", steps: commands("copy src dst --filter-from in/rules"), files: []string{"dst/lib/core/x.c"}},
	{name: "marker file", steps: commands("copy src/lib dst --exclude-if-present x.c"), files: []string{"dst/run.log"}},
	{name: "dialect lifts the deletion limits", between: logIsGone, files: []string{"dst/core/x.c"},
		steps: commands("copy src/lib dst", "sync src/lib dst --patterns rclone")},
	{name: "deletion allowance", between: logIsGone, files: []string{"dst/core/x.c"},
		steps: commands("copy src/lib dst", "sync src/lib dst --set delete.allowance=1")},
	{name: "aws s3 sync", steps: commands("s3 sync src/lib BUCKET/p/ --exclude * --include *.c"),
		files: []string{"BUCKET/p/core/x.c"}},
	{name: "mc mirror", steps: commands("mirror --exclude *.log ./src/lib ./dst"), files: []string{"dst/core/x.c"}},
}

var linesOf08 = []commandLine{
	// Moves.
	{name: "moveto", steps: commands("moveto src/a.jpg dst/b.jpg"),
		files: []string{"dst/b.jpg"}, removed: []string{"src/a.jpg"}},
	{name: "moveto in a bucket", steps: commands("copyto src/a.jpg BUCKET/a.jpg", "moveto BUCKET/a.jpg BUCKET/b.jpg"),
		files: []string{"BUCKET/b.jpg"}},
	{name: "handoff", steps: commands("move src/lib dst --handoff"), files: libCopies, removed: libSources},

	// Saved state.
	{name: "state", steps: commands("copy src/lib dst", "state"), files: libCopies},
	{name: "prune a migration", steps: commands("migrate src/lib dst --id m", "state prune m"), code: 1},
	{name: "sync after a pruned move", between: map[string]string{"src/lib/new": "new"},
		steps: commands("move src/lib dst --id m", "state prune m", "sync src/lib dst --set delete.max_share=100%"),
		files: []string{"dst/core/x.c", "dst/new", "dst/run.log"}, removed: libSources},
	{name: "forgotten copy after the switch", between: map[string]string{"dst/run.log": "written by an application"},
		steps: commands("migrate src/lib dst"+finalFlags, "copy src/lib dst --id forgotten"), code: 4},

	// Patterns, and other tools' flags.
	{name: "directory pattern deletes", between: logIsGone, files: []string{"dst/lib/core/x.c"},
		steps: commands("copy src dst --include lib/", "sync src dst --include lib/ --set delete.max_share=100%")},
	{name: "any depth includes the top", steps: commands("copy src dst --include **/*.jpg"), files: []string{"dst/a.jpg"}},
	{name: "maximum depth", steps: commands("copy src/lib dst --max-depth 1"), files: []string{"dst/run.log"}},
	{name: "raw names", steps: commands("copy src dst --files-from-raw in/keys"),
		files: []string{"dst/a.jpg", "dst/lib/run.log"}},
	{name: "ignored rclone flags", steps: commands("copy src/lib dst --inplace --s3-use-x-id"), files: libCopies},
}

// b2Import imports a remote, which contacts no server.
const b2Import = "remote import --rclone in/rclone.conf cloud"

// forgottenSync writes to dst before a migration does, and would later delete the migration's copies.
const forgottenSync = "sync src/docs dst --id forgotten --max-delete unlimited"

var linesOf09 = []commandLine{
	// Streams.
	{name: "rcat", steps: commands("rcat dst/dump"), stdin: "rows", files: []string{"dst/dump"}},
	{name: "rcat to a bucket", steps: commands("rcat BUCKET/dump --size 4", "cat BUCKET/dump"), stdin: "rows",
		stdout: true, files: []string{"BUCKET/dump"}},
	{name: "rcat of another size", steps: commands("rcat dst/dump --size 5"), stdin: "rows",
		code: 1, files: nothingIsCopied},
	{name: "rcat of nothing", steps: commands("copyto src/a.jpg dst/dump", "rcat dst/dump"), code: 1},
	{name: "rcat of nothing on purpose", steps: commands("copyto src/a.jpg dst/dump", "rcat dst/dump --allow-empty")},
	{name: "mc pipe", steps: commands("pipe BUCKET/dump"), stdin: "rows", files: []string{"BUCKET/dump"}},
	{name: "cp from standard input", steps: commands("cp - BUCKET/dump"), stdin: "rows", files: []string{"BUCKET/dump"}},
	{name: "cp to standard output", steps: commands("cp src/a.jpg -"), stdout: true, files: nothingIsCopied},

	// Other tools' commands and flags.
	{name: "mkdir", steps: commands("mkdir dst/new", "lsf dst"), stdout: true},
	{name: "mkdir of an existing bucket", steps: commands("mkdir BUCKET/"), files: nothingIsCopied},
	{name: "mb of an existing bucket", steps: commands("mb BUCKET/"), code: 1},
	{name: "purge", steps: commands("purge src/lib --yes --max-delete unlimited"), removed: libSources},
	{name: "lsf", steps: commands("lsf -R src/lib"), stdout: true},
	{name: "star in the source", steps: commands("copy src/*.jpg dst"), files: []string{"dst/a.jpg"}},
	{name: "transfer is required", steps: commands("copy src/lib dst --error-on-no-transfer"), files: libCopies},
	{name: "no transfer", steps: commands("copy src/lib dst", "copy src/lib dst --error-on-no-transfer"), code: 9},
	{name: "missing key in aws s3 rm", steps: commands("s3 rm BUCKET/none")},
	{name: "import of a B2 remote", stdout: true,
		steps: commands(b2Import+" --endpoint https://"+ports.NoHost, "remote list")},
	{name: "import of a B2 remote without an endpoint", steps: commands(b2Import), code: 2},

	// Deletion limits.
	{name: "share of deletions", between: logIsGone, files: []string{"dst/core/x.c"},
		steps: commands("copy src/lib dst", "sync src/lib dst --max-delete 50%")},
	{name: "deletions beyond the share", between: logIsGone, files: libCopies, code: 3,
		steps: commands("copy src/lib dst", "sync src/lib dst --max-delete 20%")},
	{name: "unlimited deletions", between: logIsGone, files: []string{"dst/core/x.c"},
		steps: commands("copy src/lib dst", "sync src/lib dst --max-delete unlimited")},
	{name: "migration deletes its own copy", between: logIsGone, files: []string{"dst/core/x.c"},
		steps: commands("migrate src/lib dst", "migrate src/lib dst --yes")},
	{name: "migration with strict limits", between: logIsGone, files: libCopies, code: 3,
		steps: commands("migrate src/lib dst", "migrate src/lib dst --yes --set delete.strict=true")},

	// Migrations.
	{name: "migration of an empty folder", steps: commands("mkdir empty", "migrate empty dst"+finalFlags), code: 4},
	{name: "migration of an empty folder on purpose",
		steps: commands("mkdir empty", "migrate empty dst --set migration.allow_empty=true"+finalFlags)},
	// The scenarios switch and imports-switch run this flag to its end.
	{name: "gate between directories", steps: commands("migrate src dst --watch --switch-with in/gate --yes"),
		code: 2, files: nothingIsCopied},
	{name: "earlier job after the switch", code: 4,
		files: []string{"dst/Smith, John/cv.txt", "dst/core/x.c", "dst/run.log"},
		steps: commands(forgottenSync, "migrate src/lib dst --max-delete unlimited"+finalFlags, forgottenSync)},
	{name: "released job after the switch", files: []string{"dst/Smith, John/cv.txt"},
		steps: commands(forgottenSync, "migrate src/lib dst --max-delete unlimited"+finalFlags,
			"ctl destinations release RECORD --job forgotten --local --yes", forgottenSync)},
}

// linesOf010 holds the uses that release 0.10.0 added.
var linesOf010 = []commandLine{
	{name: "one file system", steps: commands("copy src/lib dst --one-file-system"), files: libCopies},
	{name: "one file system in short", steps: commands("sync src/lib dst -x"), files: libCopies},
	{name: "star that matches nothing more", steps: commands("copy src/a.jpg* dst"), files: []string{"dst/a.jpg"}},
	{name: "empty list of names", steps: commands("copy src dst --files-from -"), stdin: "\n", files: nothingIsCopied},
	{name: "cat with patience", steps: commands("cat src/a.jpg --patience 1m --quiet"), stdout: true},
}

// linesOf011 holds the uses that release 0.11.0 added.
var linesOf011 = []commandLine{
	{name: "retry without failures", steps: commands("copy src/lib dst", "copy src/lib dst --retry-failed"),
		files: libCopies},
	{name: "quoted name in a list", steps: commands("copy src dst --files-from in/keys-quoted"),
		files: []string{"dst/a.jpg"}},
	{name: "directory as a marker", steps: commands("copy src/lib dst --exclude-if-present core"), files: nothingIsCopied},
	{name: "wildcard only for files", steps: commands("copy src/lib dst --exclude {co*}"), files: libCopies},
}
