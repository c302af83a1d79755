package cli

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/conf"
)

// AliasesOfMC returns the aliases that the user has configured in mc. The examples that mc adds to every
// configuration do not count.
func (e *Env) AliasesOfMC() (names []string) {
	dir := cmp.Or(e.Getenv("MC_CONFIG_DIR"), filepath.Join(e.Getenv("HOME"), ".mc"))
	file, err := os.Open(filepath.Join(dir, "config.json"))
	if err != nil {
		return nil
	}
	defer file.Close()
	var config struct {
		Aliases map[string]struct{ AccessKey string }
	}
	if json.NewDecoder(io.LimitReader(file, conf.MaxFile)).Decode(&config) != nil {
		return nil
	}
	for name, alias := range config.Aliases {
		if alias.AccessKey != "" && alias.AccessKey != "YOUR-ACCESS-KEY-HERE" && name != "play" {
			names = append(names, name)
		}
	}
	return names
}
