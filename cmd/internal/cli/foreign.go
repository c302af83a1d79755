package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// foreignFlag is the advice for flags of rclone, rsync or aws-cli that Brigade lacks.
// See https://rclone.org/flags/ and https://docs.aws.amazon.com/cli/latest/reference/s3/sync.html.
type foreignFlag struct {
	names  string // separated by spaces, without leading dashes
	needs  string // a flag that a command must have for the advice to apply
	advice string
}

func foreignFlags() []foreignFlag {
	return []foreignFlag{
		{"size-only", "compare", "use --compare size"},
		{"size-only", "repair", "use --verify size"},
		{"ignore-existing no-overwrite", "compare", "use --compare missing"},
		{"ignore-times I", "compare", "use --compare always"},
		{"u", "update", "use --update"},
		{"download", "repair", "use --verify reread"},
		{"combined", "repair", "use -v"},
		{"max-delete", "delete", "use --set delete.max=N --set delete.max_share=100%"},
		{"delete-after delete-before delete-during", "delete", "omit it, because objects are always deleted after the copying"},
		{"tpslimit", "bandwidth", "use --set limits.requests=N"},
		{"create-empty-src-dirs", "empty-dirs", "use --empty-dirs"},
		{"hard-links H", "compare", "use --set preserve.hard_links=true"},
		{"xattrs X acls A", "compare", "use --set preserve.xattrs=true"},
		{"follow-symlinks", "copy-links", "use --copy-links"},
		{"skip-links no-follow-symlinks", "links", "omit it, because symbolic links are skipped by default"},
		{"checkers fast-list no-traverse multi-thread-streams s3-upload-concurrency", "include", "omit it, because Brigade tunes listing and concurrency itself"},
		{"only-show-errors no-progress", "quiet", "use --quiet"},
		{"use-json-log", "log-format", "use --log-format json"},
		{"R recursive", "include", "omit it, because subdirectories are always included"},
		{"endpoint-url s3-endpoint", "include", "add ?endpoint=URL to the location, or use a remote (brigade remote add)"},
		{"region s3-region", "include", "add ?region=NAME to the location, or use a remote (brigade remote add)"},
		{"profile s3-profile", "include", "set AWS_PROFILE, or use a remote (brigade remote add)"},
	}
}

// ForeignFlagAdvice returns what to do instead of giving cmd a flag of rclone or aws-cli, or "".
// name has no leading dashes.
func ForeignFlagAdvice(cmd *cobra.Command, name string) string {
	for _, f := range foreignFlags() {
		if slices.Contains(strings.Fields(f.names), name) && cmd.Flag(f.needs) != nil {
			return f.advice
		}
	}
	return ""
}
