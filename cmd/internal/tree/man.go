package tree

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// manDate is the date shown on the man pages. It is fixed at the release date to keep builds
// reproducible.
const manDate = "2026-11-01"

func newMan(a *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "man DIR", Hidden: true,
		Short: "Write the man pages to a directory",
		Long: `Write a man page for each command (brigade.1, brigade-import.1 and so on) to
DIR. The directory is created if necessary, and existing pages are overwritten.`,
		Example: "  brigade man /usr/local/share/man/man1",
		Args:    term.ArgCount(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			pages, err := writeManPages(cmd.Root(), args[0])
			if err != nil {
				return exitcode.FatalError(err)
			}
			if term.WantsJSON(cmd) {
				return a.PrintJSON(map[string]any{"directory": args[0], "pages": pages})
			}
			_, err = fmt.Fprintf(a.Out, "%s written to %s\n", display.Plural(int64(len(pages)), "page", "pages"), args[0])
			return err
		},
	}
}

// escapeUnderscores escapes underscores in the long descriptions, which the man page generator
// would otherwise treat as Markdown emphasis.
func escapeUnderscores(cmd *cobra.Command) {
	cmd.Long = strings.ReplaceAll(cmd.Long, "_", `\_`)
	for _, c := range cmd.Commands() {
		escapeUnderscores(c)
	}
}

// writeManPages writes a man page for each command that is not hidden, and returns the file names.
func writeManPages(root *cobra.Command, dir string) (pages []string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create man page directory: %w", err)
	}
	date, err := time.Parse(time.DateOnly, manDate)
	if err != nil {
		return nil, err
	}
	root.DisableAutoGenTag = true
	header := doc.GenManHeader{Section: "1", Source: "Brigade " + buildinfo.Release, Manual: "Brigade", Date: &date}
	escapeUnderscores(root)
	if err := doc.GenManTree(root, &header, dir); err != nil {
		return nil, fmt.Errorf("write man pages: %w", err)
	}
	found, err := filepath.Glob(filepath.Join(dir, "brigade*.1"))
	if err != nil {
		return nil, fmt.Errorf("list man pages: %w", err)
	}
	for _, name := range found {
		pages = append(pages, filepath.Base(name))
	}
	slices.Sort(pages)
	return pages, nil
}
