package file

import "path/filepath"

// Place implements store.PathBacked.
func (d *disk) Place() string { return filepath.ToSlash(d.path) }
