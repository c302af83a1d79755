package nodecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// NewKeygen returns the `brigade keygen` command.
func NewKeygen(env *cli.Env) *cobra.Command {
	var add, show bool
	var remove string
	cmd := &cobra.Command{
		Use:   "keygen [FILE]",
		Short: "Generate a cluster key",
		Long: `Keygen writes a new random cluster key to FILE (default ./cluster.key), readable only by its owner.
All nodes of a cluster need the same key. They use it to authenticate each other, to encrypt their
traffic and to encrypt job credentials.

To rotate the key of a running cluster, use --add to append a new key to FILE, copy the file to
every node, and run brigade ctl key rotate. That command reports when it is safe to delete the old
key with --remove. Keys are identified by IDs, which are not secret.`,
		Example: `  brigade keygen /etc/brigade/cluster.key
  brigade node start --cluster-key-file /etc/brigade/cluster.key --join 10.0.0.1
  brigade keygen --add /etc/brigade/cluster.key
  brigade keygen --remove 0123456789abcdef /etc/brigade/cluster.key`,
		Args: term.ArgCount(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := nodekeys.DefaultFile
			if len(args) > 0 {
				file = args[0]
			}
			message := ""
			var err error
			switch {
			case add && show, remove != "" && (add || show):
				return exitcode.UsageError(errors.New("flags --add, --remove and --show cannot be combined"))
			case add:
				message, err = addClusterKey(file)
			case show:
				message, err = showKeys(file)
			case remove != "":
				message, err = file+" no longer contains key "+remove, keyring.RemoveKey(file, remove)
			default:
				message, err = makeKey(file)
			}
			if err != nil {
				return exitcode.FatalError(err)
			}
			if !term.WantsJSON(cmd) {
				_, err = fmt.Fprintln(env.Out, message)
				return err
			}
			keys, err := keyring.ReadKeys(file)
			if err != nil {
				return exitcode.FatalError(err)
			}
			return env.PrintJSON(KeyFile{file, nodekeys.IDs(keys)})
		},
	}
	cmd.Flags().BoolVar(&add, "add", false, "add a new key to FILE, keeping the existing one")
	cmd.Flags().StringVar(&remove, "remove", "", "remove the key with this ID from FILE")
	cmd.Flags().BoolVar(&show, "show", false, "show the IDs of the keys in FILE")
	return cmd
}

// KeyFile is the output of keygen --json.
type KeyFile struct {
	File string   `json:"file"`
	Keys []string `json:"keys"` // IDs of the keys in the file
}

func makeKey(file string) (string, error) {
	// The directory is not secret, and the node may run as another user.
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return "", fmt.Errorf("create the key file's directory: %w", err)
	}
	key, err := keyring.NewKeyFile(file)
	if errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("%s already exists and was not changed; choose another name, or use --add to add a second key to it", file)
	}
	return fmt.Sprintf("%s contains the new cluster key %s; copy it to every node and keep it secret", file, key.ID()), err
}

func addClusterKey(file string) (string, error) {
	key, err := keyring.AddKey(file)
	return fmt.Sprintf("%s now also contains the new cluster key %s; copy it to every node, then run brigade ctl key rotate", file, key.ID()), err
}

func showKeys(file string) (string, error) {
	keys, err := keyring.ReadKeys(file)
	return strings.Join(nodekeys.IDs(keys), "\n"), err
}
