package oldtoolscmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// NewConvert returns the `brigade convert` command, which translates the configuration files of ossimport
// and osstransfer into Brigade's formats.
func NewConvert(env *cli.Env) *cobra.Command {
	var secrets bool
	cmd := &cobra.Command{
		Use:   "convert FILE",
		Short: "Convert an ossimport or osstransfer file to Brigade's format",
		Long: `Read an ossimport or osstransfer configuration file and print the Brigade
equivalent. The output depends on the file:

  job.cfg, local_job.cfg, config-master, application.yml
      a job file, with a comment for each key that is ignored or whose
      meaning has changed
  sys.properties, workers, machines_ip.cfg
      lines for the node configuration (node.yaml)
  ts.cfg
      the command that applies the same settings to a cluster

Converting a job is optional: "brigade import" and "brigade ctl add" accept
job.cfg directly.

Credentials are omitted unless you pass --secrets. The converted job then reads
them from BRIGADE_SRC_ACCESS_KEY and the related environment variables.

Exit codes:
  0  success
  2  the file cannot be read or is not recognized`,
		Example: `  brigade convert conf/job.cfg > photos.yaml
  brigade convert conf/sys.properties`,
		Args: term.ArgCount(1, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			text, err := converted(args[0], secrets)
			if err != nil {
				return exitcode.UsageError(err)
			}
			_, err = io.WriteString(env.Out, text)
			return err
		},
	}
	cmd.Flags().BoolVar(&secrets, "secrets", false, "include credentials in the job file (keep the output private)")
	return cmd
}

// converted reads the named file and returns its Brigade equivalent.
func converted(name string, secrets bool) (string, error) {
	data, err := conf.Load(name)
	if err != nil {
		return "", err
	}
	f, err := job.ReadLegacy(name, data)
	if err != nil {
		return "", err
	}
	if f != nil {
		if _, err := f.Job(); err != nil {
			return "", err
		}
		return f.YAML(secrets)
	}
	if n, _ := conf.KnownOldKeys(name, data, ossimport.MachineKeys()); n > 0 {
		return machine(name, data)
	}
	if n, _ := conf.KnownOldKeys(name, data, osstransfer.SettingKeys()); n > 0 {
		return settings(name, data)
	}
	// a syntax error explains why no known key was found
	if _, _, err := conf.ReadPairs(name, data); err != nil {
		return "", err
	}
	hosts, err := conf.ReadHosts(name, data)
	if err != nil {
		return "", &conf.Error{Origin: name, Problem: "not a recognized ossimport or osstransfer file",
			Allowed: "job.cfg, local_job.cfg, application.yml, sys.properties, workers, ts.cfg, machines_ip.cfg"}
	}
	return machines(name, conf.GossipAddresses(hosts)), nil
}

// founders is the largest bootstrap-expect that convert generates. Three nodes tolerate one
// failure, and any others join the cluster afterward.
const founders = 3

// machines returns the node.yaml lines that join all hosts into one cluster, regardless of the
// order in which they start.
func machines(name string, hosts []string) string {
	if len(hosts) == 1 {
		return fmt.Sprintf("# %s lists only one machine, %s, so its node has no cluster to join.\n", display.Printable(name), hosts[0])
	}
	return fmt.Sprintf(`# Add these lines to node.yaml on every machine. Converted from %s.
# The nodes also need a shared key: create it with brigade keygen, copy it to each machine, and set cluster-key-file.
bootstrap-expect: %d
join: [%s]
`, display.Printable(name), min(len(hosts), founders), strings.Join(hosts, ", "))
}

// machine returns the node.yaml lines that correspond to a sys.properties file.
func machine(name string, data []byte) (string, error) {
	m, err := ossimport.ReadMachine(name, data)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# Add these lines to node.yaml. Converted from %s (%s).\n", display.Printable(name), ossimport.Tool)
	comments(&b, m.Notes)
	if m.Threads > 0 {
		fmt.Fprintf(&b, "concurrency: %d # workerTaskThreadNum\n", min(m.Threads, job.MaxConcurrency))
	}
	if m.Throughput > 0 {
		fmt.Fprintf(&b, "# workerMaxThroughput(KB/s): set limits.bandwidth: %dKiB in each job; the limit applies across all nodes\n", m.Throughput)
	}
	if m.RecordMD5 {
		b.WriteString("# workerRecordMd5: set preserve.md5_hex: true in each job\n")
	}
	if m.Abort {
		b.WriteString("# workerAbortWhenUncatchedException: set on_error: stop in each job\n")
	}
	return b.String(), nil
}

// settings returns the `ctl set` command that corresponds to a ts.cfg file. The command prompts for
// the password instead of including it.
func settings(name string, data []byte) (string, error) {
	s, err := osstransfer.ReadSettings(name, data)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# Cluster settings converted from %s (%s).\n", display.Printable(name), osstransfer.Tool)
	comments(&b, s.Notes)
	b.WriteString("brigade ctl set")
	for _, set := range [][2]string{{"max-worker-num", s.MaxWorkers}, {"max-master-num", s.MaxMasters}, {"mail.from", s.From}, {"mail.user", s.From}, {"mail.to", s.To}} {
		if set[1] != "" {
			fmt.Fprintf(&b, " %s=%s", set[0], cmdline.Join(set[1]))
		}
	}
	if s.Password != "" {
		b.WriteString(" mail.password # prompts for the password")
	}
	b.WriteString("\n")
	return b.String(), nil
}

func comments(b *strings.Builder, notes []conf.Note) {
	for _, n := range notes {
		fmt.Fprintf(b, "# %s\n", display.Printable(n.In("")))
	}
}
