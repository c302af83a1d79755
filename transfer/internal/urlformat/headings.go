package urlformat

import (
	"slices"
	"strings"
)

// role is what a column is used for.
type role int

const (
	roleURL role = iota
	roleKey
	roleSize
	roleDigest
	roles // the number of roles
)

// option returns the name of the option that chooses the role's column.
func (r role) option() string {
	return [roles]string{"url_column", "key_column", "size_column", "md5_column"}[r]
}

// headings holds the known headings of each role, as simplify writes them. If a table has several,
// the earliest in this list wins. docs/reference/lists.md names them.
var headings = [roles][]string{
	roleURL: {"url", "link", "sourceurl", "链接", "网址", "downloadurl", "originalurl", "fileurl", "imageurl", "uri"},
	roleKey: slices.Concat([]string{
		"key", "objectkey", "objectname", "object", "path", "filepath", "对象名", "对象名称", "文件路径", "路径",
		"filename", "name", "文件名", "文件名称", "saveas", "savepath", "localpath", "outputpath", "outputfile",
	}, vagueKeyHeadings),
	roleSize:   {"size", "bytes", "filesize", "objectsize", "contentlength", "大小", "文件大小", "对象大小", "originalsize"},
	roleDigest: {"md5", "md5sum", "originalmd5", "sha256", "sha256sum", "sha1", "sha1sum"},
}

// vagueKeyHeadings are also used for the numeric labels of a data set.
var vagueKeyHeadings = []string{"destination", "dest", "target", "output", "out", "file"}

// simplify returns a heading in lower case, without spaces and punctuation.
func simplify(heading string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" \u00a0_-.", r) {
			return -1
		}
		return r
	}, strings.ToLower(heading))
}

// isKnownHeading reports whether a cell is the heading of a role, or one that the user has named.
func (o *Options) isKnownHeading(cell string) bool {
	name := simplify(cell)
	for r := range roles {
		isChosen := name != "" && name == simplify(o.columns[r]) && !isNumber(name)
		if isChosen || slices.Contains(headings[r], name) {
			return true
		}
	}
	return strings.HasSuffix(name, "url") && countWords(cell) <= 2
}

func countWords(cell string) int {
	return len(strings.FieldsFunc(cell, func(r rune) bool { return strings.ContainsRune(" _-", r) }))
}

// mayBeHeading reports whether a cell could be a heading rather than a value.
func mayBeHeading(cell string) bool {
	const maxWords = 3
	cell = strings.TrimSpace(cell)
	return !isNumber(cell) && !isFileName(cell) && !strings.ContainsAny(cell, "/:") && len(strings.Fields(cell)) <= maxWords
}
