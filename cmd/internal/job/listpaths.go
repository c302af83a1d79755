package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// checkPaths refuses a list that names the files of a folder by paths that are not their keys. In a bucket any such path may be a key.
func (l *KeyList) checkPaths(ctx context.Context, version string, source store.Location) error {
	if source.Scheme != "file" {
		return nil
	}
	r, err := l.text().Open(ctx, version, 0)
	if err != nil {
		return term.Refused(err)
	}
	defer r.Close()
	err = listformat.CheckPaths(r, func(key string) bool {
		if !filepath.IsLocal(key) || strings.HasPrefix(key, "./") { // the file is there, but this is not its key
			return false
		}
		_, err := os.Lstat(filepath.Join(source.Path, key))
		return err == nil
	})
	var bad *listformat.Error
	switch {
	case errors.As(err, &bad):
		return term.Misuse(fmt.Errorf("%s: line %d: %w", l.ref, bad.Line, bad))
	case err != nil:
		return term.Refused(err)
	}
	return nil
}
