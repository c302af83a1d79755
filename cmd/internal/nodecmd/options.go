package nodecmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/node"
)

const (
	optionsFile    = "options.json" // in the data directory
	maxOptionsFile = 1 << 20
)

// options records how a node was last started. It holds no secrets, and none of the values in the
// configuration file, which is read again.
type options struct {
	Config string            `json:"config,omitempty"` // absolute path of the configuration file
	Values map[string]option `json:"values,omitempty"` // by flag name
}

// option is a value from the command line or the environment.
type option struct {
	Value    string `json:"value"`
	Variable bool   `json:"variable,omitempty"` // it came from the environment
	// Overrides is the value in the configuration file that it took precedence over, if any.
	Overrides string `json:"overrides,omitempty"`
}

// readOptions returns the options in a data directory, if it has any. It ignores those of another
// user, who could otherwise choose the files that this process reads and writes.
func readOptions(data string) (o options, err error) {
	path := filepath.Join(data, optionsFile)
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || !fsutil.IsOwn(info) {
		return o, nil // Starting the node reports a directory that cannot be used.
	}
	text, err := fsutil.ReadLimited(path, maxOptionsFile)
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		return o, exitcode.UsageError(fmt.Errorf("read the remembered options: %s: %w; delete the file, and start the "+
			"node with all of its options", path, err))
	}
	return o, nil
}

// add records the value of a flag for the next start, in a form that is independent of the working
// directory.
func (o *options) add(c *node.Config, v node.ConfigValue, variable bool, file map[string]conf.NodeValue) error {
	if v.Value == "" || v.Name == "data" || v.Name == "invitation-file" {
		return nil
	}
	if v.Name == "cluster-key-file" {
		var err error
		if v.Value, err = filepath.Abs(c.KeyFile); err != nil {
			return fmt.Errorf("find the key file: %w", err)
		}
	}
	if o.Values == nil {
		o.Values = map[string]option{}
	}
	o.Values[v.Name] = option{Value: v.Value, Variable: variable, Overrides: file[v.Name].Text}
	return nil
}

// save writes the options to a data directory, unless they are unchanged.
func (o *options) save(data string) error {
	path := filepath.Join(data, optionsFile)
	text, err := json.MarshalIndent(o, "", "  ")
	if err != nil {
		return fmt.Errorf("remember the node's options: %w", err)
	}
	text = append(text, '\n')
	if old, err := fsutil.ReadSmall(path); err == nil && bytes.Equal(old, text) {
		return nil
	}
	if err := fsutil.WriteFile(path, text); err != nil {
		return fmt.Errorf("remember the node's options: %w", err)
	}
	return nil
}
