package localcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// foreignLister prints the listings of rclone, aws-cli and mc, whose columns scripts rely on.
type foreignLister struct {
	browser
	listStyle
	query                          mcQuery
	recursive, filesOnly, dirsOnly bool
	maxDepth                       int    // the number of levels to list; negative means all
	prefix                         string // only keys that start with it are listed
}

// NewForeignList returns the hidden command that package compat translates those listings to.
func NewForeignList(env *cli.Env) *cobra.Command {
	l := &foreignLister{browser: browser{app: &app{env}}}
	cmd := &cobra.Command{
		Use:     "lsf LOCATION",
		Hidden:  true,
		Short:   "List a directory as rclone, aws-cli or mc does",
		Long:    "Print the objects and directories in LOCATION in the format of another tool." + browseExitCodes,
		Example: "  brigade lsf s3://archive/photos",
	}
	l.register(cmd, slices.Concat(selectionFlags, logFlags, []string{"links", "copy-links", "at", "set"}), l.run)
	fs := cmd.Flags()
	fs.StringVar(&l.style, "style", "lsf", "the `COMMAND` to imitate: lsf, lsd, lsl, lsjson, aws, mc, du, find or stat")
	fs.StringVar(&l.prefix, "key-prefix", "", "list only the names that start with `TEXT`")
	fs.BoolVarP(&l.recursive, "recursive", "R", false, "include subdirectories")
	fs.IntVar(&l.maxDepth, "max-depth", 0, "list `N` levels")
	fs.BoolVar(&l.filesOnly, "files-only", false, "list only objects")
	fs.BoolVar(&l.dirsOnly, "dirs-only", false, "list only directories")
	fs.StringVarP(&l.columns, "format", "F", "p", "the `COLUMNS` of lsf: p for the path, s for the size, t for the time")
	fs.StringVarP(&l.separator, "separator", "s", ";", "the `TEXT` between those columns")
	fs.BoolVar(&l.human, "human-readable", false, "print the sizes of aws-cli with units")
	fs.BoolVar(&l.summarize, "summarize", false, "also print the totals")
	fs.StringVar(&l.query.location, "shown-as", "", "the `NAME` of the location in find and stat")
	fs.Var(term.NonEmpty(&l.query.pattern), "name", "the `PATTERN` of the names that find selects")
	fs.StringVar(&l.query.template, "print", "{}", "the `TEXT` that find prints for each object")
	return cmd
}

// applyStyle checks the flags, and sets those that the style implies.
func (l *foreignLister) applyStyle() error {
	if l.style != "find" && (l.flags.changed("name") || l.flags.changed("print")) {
		return exitcode.UsageError(errors.New("only find takes a name pattern or a template"))
	}
	switch l.style {
	case "find", "stat":
		return l.query.validate()
	case "lsf", "lsjson":
	case "lsd":
		l.dirsOnly = true
	case "lsl", "du":
		l.recursive, l.filesOnly = true, true
	case "aws", "mc":
		l.filesOnly = l.recursive
	default:
		return exitcode.BadFlag("style", "unknown style")
	}
	if strings.Trim(l.columns, "pst") != "" {
		return exitcode.BadFlag("format", "only the columns p, s and t are supported")
	}
	if l.flags.json && l.style != "mc" {
		return exitcode.BadFlag("json", "does not apply to this listing")
	}
	l.asJSON = l.flags.json
	if l.recursive {
		l.maxDepth = cmp.Or(l.maxDepth, -1)
	}
	l.maxDepth, l.dirs = cmp.Or(l.maxDepth, 1), !l.filesOnly
	return nil
}

func (l *foreignLister) run(ctx context.Context, j *conf.Job) error {
	if err := l.applyStyle(); err != nil {
		return err
	}
	service, err := l.service(j)
	switch {
	case err != nil:
	case service != nil && (l.maxDepth == 1 || l.style == "aws"):
		err = l.listBuckets(ctx, service)
	default:
		err = l.open(ctx, j, service, func(bucket string, at *browse.Location) error { return l.walk(ctx, bucket, at) })
	}
	if err != nil {
		return err
	}
	_, err = l.out.WriteString(l.footer())
	if l.style == "aws" && l.entries == 0 && l.root.Path+l.prefix != "" { // Scripts test for an object this way.
		return exitcode.Reported(exitcode.Fatal)
	}
	return err
}

func (l *foreignLister) listBuckets(ctx context.Context, service *job.Side) error {
	buckets, err := browse.Buckets(ctx, l.Jobs(), service)
	for _, b := range buckets {
		err = errors.Join(err, l.show(foreignEntry{name: b.Name + "/", modified: b.Created, isDir: true, isBucket: true}))
	}
	return err
}

// walk lists a location. bucket is its name in the listing of a whole server, and otherwise "".
func (l *foreignLister) walk(ctx context.Context, bucket string, at *browse.Location) error {
	switch l.style {
	case "find":
		return l.query.find(ctx, at, l.out)
	case "stat":
		return l.query.stat(ctx, at, l.out, l.flags.json)
	}
	above := ""
	if bucket != "" {
		above = bucket + "/"
	} else {
		l.root = at.Place()
	}
	if l.style == "aws" && l.recursive {
		above = l.root.Path
	}
	showsMarkers := l.style == "aws" || l.style == "mc"
	object := func(o *store.Object) error {
		if o.Kind == store.KindDir && !showsMarkers {
			return nil
		}
		name := above + o.Key
		if name == "" && l.style == "mc" { // the marker of the listed folder
			name = "/"
		}
		return l.show(foreignEntry{name: name, size: max(o.Size, 0), modified: o.ModTime, class: cmp.Or(o.Class.Name, "STANDARD")})
	}
	directory := func(name string) error { return l.show(foreignEntry{name: name, isDir: true}) }
	if l.maxDepth == 1 {
		return at.Children(ctx, l.prefix, directory, object)
	}
	seen := map[string]bool{}
	return at.ObjectsWithPrefix(ctx, l.prefix, func(o *store.Object) error {
		name := above + o.Key
		for i := 0; i < len(name) && !l.filesOnly; i++ {
			if dir := name[:i+1]; name[i] == '/' && !seen[dir] {
				seen[dir] = true
				if err := directory(dir); err != nil {
					return err
				}
			}
		}
		return object(o)
	})
}

// show prints an entry, unless the flags leave it out.
func (l *foreignLister) show(e foreignEntry) error {
	unwanted := l.dirsOnly
	if e.isDir {
		unwanted = l.filesOnly && !e.isBucket
	}
	tooDeep := l.maxDepth > 0 && strings.Count(strings.TrimSuffix(e.name, "/"), "/") >= l.maxDepth
	if unwanted || tooDeep {
		return nil
	}
	if l.style != "lsjson" && !l.asJSON {
		e.name = singleLine(e.name)
	}
	_, err := l.out.WriteString(l.line(e))
	return err
}
