package job

import (
	"context"
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// PastedLists handles URL lists whose content a browser has sent. It never opens the file that a
// source names, because a node would do that with its own rights.
type PastedLists struct{}

// Upload converts a list as ReadList does, with the options of source, and stores its segments by
// calling put. It returns the value for the job key list.
func (PastedLists) Upload(
	ctx context.Context, source string, content []byte, put func(context.Context, []byte) ([32]byte, error),
) (reference string, warnings []string, err error) {
	at, err := store.Parse(source)
	if err != nil {
		return "", nil, err
	}
	loaded, err := loadURLs(ctx, &KeyList{URLs: true, options: at.Options}, keylist.MemoryText(content))
	if err != nil {
		return "", nil, err
	}
	defer func() { _ = loaded.text.Close() }() // The text is only read.
	if loaded.sum.Lines == 0 {
		return "", nil, errors.New("the list is empty")
	}
	name, err := keylist.Pack(ctx, loaded.text, put)
	return ListReference(name[:]), loaded.warnings, err
}

// listSecret matches the secrets that store.RedactURLs cannot see: the query or password of a URL
// without a scheme, and aria2's options for credentials.
var listSecret = lazyre.New(`(?m)\?[^\s*]|^[^/\s]*:[^/\s]*@|^[ \t]+(header|[\w-]*passwd)=`)

// HasSecrets reports whether the text of a list, or the location of one, has parts that are never displayed.
func (PastedLists) HasSecrets(text string) bool {
	if conf.IsURLList(text) {
		return strings.Count(RedactedURL(text), store.Hidden) > strings.Count(text, store.Hidden)
	}
	return listSecret.MatchString(text) || store.RedactURLs(text) != text
}
