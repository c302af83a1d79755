package page

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"path"
	"slices"
)

// readAsset returns the named file of the site, followed by all others with the same extension. The
// browser therefore loads one style sheet and one script.
func readAsset(name, media string) (file, error) {
	first := "site/" + name
	names, err := fs.Glob(site, "site/*"+path.Ext(name))
	if err != nil {
		return file{}, err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return n == first })
	text, err := concatFiles(append([]string{first}, names...))
	sum := sha256.Sum256(text)
	return file{media, `"` + hex.EncodeToString(sum[:8]) + `"`, text}, err
}

func concatFiles(names []string) (all []byte, err error) {
	for _, name := range names {
		text, err := site.ReadFile(name)
		if err != nil {
			return nil, err
		}
		all = append(all, text...)
	}
	return all, nil
}
