package localcmd

import (
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/oldtools"
)

// ossimportHome is the directory in which import.sh and import.bat leave their log and failure lists.
type ossimportHome struct{ dir string }

func (h *ossimportHome) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&h.dir, "ossimport-home", "", "keep the log and the failure lists in `DIR`, as ossimport does")
	cmd.Flag("ossimport-home").Hidden = true // Only the scripts need it.
}

func (h *ossimportHome) home() oldtools.Home {
	return oldtools.Home{Dir: h.dir, Tool: export.Ossimport}
}

// logToHome makes the log in ossimport's directory the default. A log that the user has asked for
// stays where it is without the script.
func (a *app) logToHome(f *importFlags) {
	asked := f.diagnosis.log != cli.LogFlags{} || a.Getenv("BRIGADE_LOG") != ""
	if f.ossimport.dir == "" || asked {
		return
	}
	file, err := f.ossimport.home().LogFile()
	if err != nil {
		a.Warnf("cannot keep the log in %s: %v", f.ossimport.dir, err)
	}
	f.diagnosis.log.File = file
}

// listFailures writes the failures of a pass to ossimport's directory.
func (c *console) listFailures(result *localrun.Result) {
	h := c.flags.ossimport
	if h.dir == "" || result.Job.IsParent() {
		return
	}
	if err := h.home().Lists().Update(result.Export()); err != nil {
		c.Warnf("cannot update the failure lists in %s: %v", h.dir, err)
	}
}
