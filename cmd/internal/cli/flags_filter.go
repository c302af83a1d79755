package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// filterFlags holds the flags that select objects, other than --since and --min-size. The zero
// value changes nothing.
type filterFlags struct {
	cmd    *cobra.Command
	files  *inputFiles
	getenv func(string) string // nil if the command ignores the environment

	dialectFlags
	patterns                []patternArg // in the order of the command line
	filesFrom               []string
	rawNames                bool
	maxSize, minAge, maxAge convertedFlag
	links                   string
	copyLinks, emptyDirs    bool
	oneFileSystem           bool
	namesOptional           bool // filter.keys_required is false; set by RequireNames
}

// patternArg is one occurrence of --include, --exclude, --include-from or --exclude-from.
type patternArg struct {
	include, fromFile bool
	text              string
}

func (a patternArg) verb() string {
	if a.include {
		return "include"
	}
	return "exclude"
}

// patternValue is the value of one of the pattern flags, which all append to the same list.
type patternValue struct {
	kind patternArg
	all  *[]patternArg
}

func (v *patternValue) Set(text string) error {
	*v.all = append(*v.all, patternArg{v.kind.include, v.kind.fromFile, text})
	return nil
}

func (v *patternValue) String() string { return "" }
func (v *patternValue) Type() string   { return "stringArray" }

// LinkModes returns the values of --links.
func LinkModes() []string { return []string{"keep", "follow", "skip"} }

// Attach must be called if the flags were registered with one command and then moved to cmd.
func (f *JobFlags) Attach(cmd *cobra.Command) {
	f.filters.cmd, f.filters.files = cmd, &inputFiles{stdin: cmd.InOrStdin}
}

// ReadEnvironment lets the flags take their defaults from environment variables.
func (f *JobFlags) ReadEnvironment(getenv func(string) string) { f.filters.getenv = getenv }

// registerFilters adds the flags that select objects. A command that describes --since in its own
// words must register it first.
func (f *JobFlags) registerFilters(cmd *cobra.Command) {
	fs, p := cmd.Flags(), &f.filters
	f.Attach(cmd)
	if fs.Lookup("since") == nil {
		fs.Var(term.NonEmpty(&f.Since), "since", "include only objects modified after `TIME`: a date, a timestamp, or an age such as 24h or 7d")
	}
	if fs.Lookup("min-size") == nil {
		fs.Var(term.NonEmpty(&f.MinSize), "min-size", "include only objects of at least `SIZE`, such as 64KiB or 1GB")
	}
	p.maxSize.convert, p.minAge.convert, p.maxAge.convert = convertSize, convertAge, convertAge
	fs.Var(&p.maxSize, "max-size", "include only objects of at most `SIZE`, such as 500B, 64K or 1G (a bare number is in KiB)")
	fs.Var(&p.minAge, "min-age", "include only objects at least `AGE` old, such as 15m, 7d or 1y (in a bucket, since the upload)")
	fs.Var(&p.maxAge, "max-age", "include only objects at most `AGE` old, such as 15m, 7d or 1y (in a bucket, since the upload)")
	fs.Var(&patternValue{patternArg{include: true}, &p.patterns}, "include", "include only keys that match `PATTERN` (can be repeated)")
	fs.Var(&patternValue{patternArg{}, &p.patterns}, "exclude", "exclude keys that match `PATTERN` (can be repeated)")
	fs.Var(&patternValue{patternArg{include: true, fromFile: true}, &p.patterns}, "include-from", "read include patterns from `FILE`, or - for standard input")
	fs.Var(&patternValue{patternArg{fromFile: true}, &p.patterns}, "exclude-from", "read exclude patterns from `FILE`, or - for standard input")
	p.register(cmd)
	fs.StringArrayVar(&p.filesFrom, "files-from", nil, "include only the keys listed in `FILE`, or - for standard input")
	fs.BoolVar(&p.rawNames, "raw-names", false, "read --files-from as rclone reads --files-from-raw")
	fs.Lookup("raw-names").Hidden = true
	fs.VarP(term.NonEmpty(&p.links), "links", "l", "copy symbolic links as links; --links=follow copies their targets")
	fs.Lookup("links").NoOptDefVal = "keep"
	fs.BoolVarP(&p.copyLinks, "copy-links", "L", false, "same as --links=follow")
	fs.BoolVar(&p.emptyDirs, "empty-dirs", false, "copy empty directories")
	fs.BoolVarP(&p.oneFileSystem, "one-file-system", "x", false, "skip the file systems that are mounted below the source")
	term.CompleteFlag(cmd, "links", term.OneOf(LinkModes()...))
	for _, name := range []string{"max-size", "min-age", "max-age"} {
		term.CompleteFlag(cmd, name, cobra.NoFileCompletions)
	}
}

// apply applies the --set assignments to j, followed by the flags, and returns warnings.
func (p *filterFlags) apply(j *conf.Job, set []string) (notes []conf.Note, err error) {
	if err := p.chooseDialect(j); err != nil {
		return nil, err
	}
	for _, assignment := range set {
		before := j.Filter
		if err := j.Assign(assignment); err != nil {
			return nil, err
		}
		notes = append(notes, replacedPatterns(before, j.Filter, func(string) (string, string) {
			return "set", "to use several patterns, give them in one --set, separated by commas"
		})...)
	}
	if p.cmd == nil {
		return notes, nil
	}
	p.files.begin()
	warnings, err := p.applyDialect(j)
	if err != nil {
		return nil, err
	}
	comments, err := p.applyNames(j)
	return slices.Concat(notes, warnings, comments), errors.Join(err, p.applySourceOptions(j))
}

// applyPatterns applies the pattern flags in Brigade's dialect. They replace the existing patterns
// instead of adding to them. The returned notes list the patterns that were dropped, because
// dropping a pattern changes which objects are copied.
func applyPatterns(j *conf.Job, inputs []patternInput) (notes []conf.Note, err error) {
	var flags []conf.PatternFlag
	for _, in := range inputs {
		flag := conf.PatternFlag{Include: in.include, Values: in.lines, FromFile: in.fromFile}
		if in.fromFile {
			var warnings []conf.Note
			if flag.Values, warnings, err = conf.ParsePatternFile(in.name, in.data); err != nil {
				return nil, err
			}
			notes = append(notes, warnings...)
		}
		flags = append(flags, flag)
	}
	before := j.Filter
	if err := j.SetPatternLists(flags); err != nil {
		return nil, err
	}
	notes = append(notes, replacedPatterns(before, j.Filter, func(list string) (string, string) {
		return list, "to keep a pattern, pass it in another --" + list
	})...)
	warnings, err := j.OrderPatterns(flags)
	return append(notes, warnings...), err
}

// replacedPatterns returns notes about the patterns that a flag removed from a filter. The function
// blame returns that flag and a remedy, given "include" or "exclude".
func replacedPatterns(before, now conf.Filter, blame func(list string) (flag, remedy string)) (notes []conf.Note) {
	for _, l := range []struct {
		name        string
		before, now []string
	}{{"include", before.Include, now.Include}, {"exclude", before.Exclude, now.Exclude}} {
		if lost := slices.DeleteFunc(slices.Clone(l.before), func(p string) bool { return slices.Contains(l.now, p) }); len(lost) > 0 {
			flag, remedy := blame(l.name)
			notes = append(notes, conf.Note{Key: "filter." + l.name, Text: fmt.Sprintf("--%s replaces %s; %s", flag, strings.Join(lost, ", "), remedy)})
		}
	}
	return notes
}

// applyNames applies --files-from, and returns warnings.
func (p *filterFlags) applyNames(j *conf.Job) ([]conf.Note, error) {
	if len(p.filesFrom) == 0 && p.cmd.Flags().Changed("raw-names") {
		return nil, errors.New("flag --raw-names requires --files-from")
	}
	if len(p.filesFrom) == 0 {
		return nil, nil
	}
	only := p.filesFrom[0]
	if len(p.filesFrom) == 1 && isListURL(only) {
		return nil, j.SetFilesFrom(only, nil)
	}
	list := job.NameList{Raw: p.rawNames}
	var names []string
	for _, arg := range p.filesFrom {
		path, form := listformat.SplitOptions(arg)
		if isListURL(path) {
			return nil, errors.New("flag --files-from: a list at a URL or in a remote must be the only one")
		}
		name, data, err := p.files.read("files-from", path, maxNamesFile)
		if err != nil {
			return nil, err
		}
		mayDefer := len(p.filesFrom) == 1 && isRegularFile(path)
		err = list.AddFile(name, data, form, maxNamesFile, mayDefer)
		switch {
		case errors.Is(err, job.ErrInventory) && mayDefer:
			return nil, j.SetFilesFrom(only, nil)
		case errors.Is(err, job.ErrInventory):
			return nil, fmt.Errorf("flag --files-from: %s: %w", name, err)
		case err != nil:
			return nil, err
		}
		names = append(names, name)
	}
	keys := list.Text()
	if keys == nil {
		keys = []byte(conf.NoKeys)
	}
	return list.Warnings, j.SetFilesFrom(strings.Join(names, ", "), keys)
}

// isListURL reports whether an argument of --files-from names a list at a URL or in a remote.
func isListURL(arg string) bool {
	path, _ := listformat.SplitOptions(arg)
	if _, err := os.Lstat(path); err == nil {
		return false
	}
	_, isRef := remote.ParseRef(arg)
	return isRef || strings.Contains(arg, "://")
}

// isRegularFile reports whether path can be read a second time, unlike standard input or a pipe.
func isRegularFile(path string) bool {
	info, err := os.Lstat(path) // /dev/stdin is a link.
	return path != "-" && err == nil && info.Mode().IsRegular()
}

// KeysRequired is the job key that RequireNames sets.
const KeysRequired = "filter.keys_required"

// RequireNames makes a pass of j fail if the source lacks a name in --files-from, unless the user has
// decided otherwise. Apply must have been called.
func (f *JobFlags) RequireNames(j *conf.Job) {
	if j.HasFilesFrom() && !j.Written(KeysRequired) {
		j.Filter.KeysRequired = true
	}
	f.filters.namesOptional = !j.Filter.KeysRequired
}

// NamesLeftOut returns how many names in --files-from a pass has left out against the user's wishes,
// given the numbers of keys that it did not find and of symbolic links that it skipped.
func (f *JobFlags) NamesLeftOut(missing, links int64) int64 {
	switch {
	case len(f.filters.filesFrom) == 0, f.filters.namesOptional:
		return 0
	case f.filters.links == "skip":
		return missing
	}
	return missing + links
}

// applySourceOptions applies the flags that stand for options of the source's URL.
func (p *filterFlags) applySourceOptions(j *conf.Job) error {
	j.SourceOptions = map[string]string{}
	switch {
	case p.links != "" && !slices.Contains(LinkModes(), p.links):
		return fmt.Errorf("flag --links: unknown value %.100q; allowed: %s", p.links, strings.Join(LinkModes(), ", "))
	case p.copyLinks && p.links != "" && p.links != "follow":
		return errors.New("flags --links and --copy-links conflict; use --links to copy the links, or --copy-links to copy their targets")
	case p.copyLinks:
		j.SourceOptions["links"] = "follow"
	case p.links != "":
		j.SourceOptions["links"] = p.links
	}
	if p.cmd.Flags().Changed("empty-dirs") {
		j.SourceOptions["empty_dirs"] = strconv.FormatBool(p.emptyDirs)
	}
	if p.cmd.Flags().Changed("one-file-system") {
		j.SourceOptions["one_file_system"] = strconv.FormatBool(p.oneFileSystem)
	}
	return nil
}
