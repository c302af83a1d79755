package cli

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/conf"
)

// IsAliasOfMC reports whether the user has configured an alias in mc. The examples that mc adds to every
// configuration do not count.
func (e *Env) IsAliasOfMC(name string) bool {
	dir := cmp.Or(e.Getenv("MC_CONFIG_DIR"), filepath.Join(e.Getenv("HOME"), ".mc"))
	file, err := os.Open(filepath.Join(dir, "config.json"))
	if err != nil {
		return false
	}
	defer file.Close()
	var config struct {
		Aliases map[string]struct{ AccessKey string }
	}
	err = json.NewDecoder(io.LimitReader(file, conf.MaxFile)).Decode(&config)
	key := config.Aliases[name].AccessKey
	return err == nil && key != "" && key != "YOUR-ACCESS-KEY-HERE" && name != "play"
}
