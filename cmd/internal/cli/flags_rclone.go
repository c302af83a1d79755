package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// convertedFlag is a flag whose value has rclone's syntax, which differs from that of the job key.
// See https://rclone.org/docs/#size-options.
type convertedFlag struct {
	convert func(string) (string, error)
	given   string // the value as it was typed
	text    string // the value for the job key; "" if the flag was not given
}

func (c *convertedFlag) Set(text string) (err error) {
	c.given = strings.TrimSpace(text)
	if c.given == "" {
		return errors.New("the value is empty (is a shell variable unset?)")
	}
	c.text, err = c.convert(c.given)
	return err
}

func (c *convertedFlag) String() string { return c.text }
func (c *convertedFlag) Type() string   { return "string" }

var (
	bareNumber = lazyre.New(`^[0-9.]+$`)
	zeroRate   = lazyre.New(`^0[0.]*([kKmMgGtTpP]i?)?[bB]?$`)
)

// convertSize converts a size to bytes. As in rclone, a bare number is in KiB, and a single letter
// is a binary unit.
func convertSize(text string) (string, error) {
	if strings.EqualFold(text, "off") {
		return "off", nil
	}
	n, err := conf.ParseRcloneSize(text)
	if err != nil {
		return "", errors.New("expected a size such as 500B, 64K, 10M or 1G, or off")
	}
	return strconv.FormatInt(n, 10), nil
}

// RcloneSize converts a size in rclone's units to a number of bytes, or to "off".
func RcloneSize(text string) (string, error) { return convertSize(strings.TrimSpace(text)) }

// convertAge converts an age. As in rclone, a time without a zone is in local time.
func convertAge(text string) (string, error) {
	age, err := conf.ParseAge(text, time.Local)
	if err != nil {
		return "", fmt.Errorf("%w; allowed: %s", err, conf.AllowedAges)
	}
	return cmp.Or(conf.AgeText(age), "off"), nil
}

// convertRates converts the value of --bwlimit. As in rclone, a bare number is in KiB per second, 0
// means no limit, and semicolons may separate the entries of a timetable.
func convertRates(text string) (string, error) {
	entries := strings.Fields(strings.ReplaceAll(text, ";", " "))
	if len(entries) == 2 && !strings.Contains(text, ",") && !bareNumber.MatchString(entries[1]) {
		entries = []string{entries[0] + entries[1]} // a rate such as "10 MiB"
	}
	for i, entry := range entries {
		start := strings.IndexByte(entry, ',') + 1
		rate := entry[start:]
		if up, down, _ := strings.Cut(rate, ":"); up == down {
			rate = up
		}
		switch {
		case zeroRate.MatchString(rate):
			rate = "off"
		case bareNumber.MatchString(rate):
			rate += "K"
		}
		entries[i] = entry[:start] + rate
	}
	text = strings.Join(entries, " ")
	_, err := conf.ParseRates(text)
	return text, err
}

// rcloneFlags holds the flags that are rclone's names for other flags.
type rcloneFlags struct {
	bwlimit  convertedFlag
	checksum bool
	options  []string // the NAME=VALUE arguments of --dst-option
}

// register adds the flags to cmd.
func (r *rcloneFlags) register(cmd *cobra.Command) {
	r.bwlimit.convert = convertRates
	cmd.Flags().Var(&r.bwlimit, "bwlimit", "like --bandwidth, but a `RATE` without a unit is in KiB per second")
	cmd.Flags().BoolVarP(&r.checksum, "checksum", "c", false, "same as --set compare=checksum")
}

// RegisterDestinationOptions adds the hidden flag that flags such as aws-cli's --acl are translated to.
func (f *JobFlags) RegisterDestinationOptions(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.rclone.options, "dst-option", nil, "set an option of DST that applies to new objects, as `NAME=VALUE`")
	cmd.Flag("dst-option").Hidden = true
}

// applyOptions applies --dst-option. It accepts no option that could send the credentials of a remote
// to another server.
func (r *rcloneFlags) applyOptions(j *conf.Job) error {
	j.DestinationOptions = map[string]string{}
	for _, option := range r.options {
		name, value, _ := strings.Cut(option, "=")
		if name != "acl" && name != "sse" && name != "sse_kms_key_id" || value == "" {
			return errors.New("flag --dst-option: expected acl=NAME, sse=NAME or sse_kms_key_id=KEY")
		}
		j.DestinationOptions[name] = value
	}
	return nil
}

// applyChecksum applies --checksum. In a verify job, the key verify selects the comparison.
func (f *JobFlags) applyChecksum(j *conf.Job) error {
	switch {
	case !f.rclone.checksum || j.Type == fsm.TypeVerify && j.Verify == "reread": // reread is stricter
		return nil
	case j.Type != fsm.TypeVerify:
		return j.SetFlag("checksum", "compare", "checksum")
	case f.Verify != "" && f.Verify != "checksum":
		return fmt.Errorf("flag --checksum conflicts with --verify %.100s; give only one of them", f.Verify)
	}
	return j.SetFlag("checksum", "verify", "checksum")
}

// checkSpellings returns an error if a flag and its rclone name are both given.
func (f *JobFlags) checkSpellings() error {
	switch {
	case f.rclone.bwlimit.text != "" && f.Bandwidth != "":
		return errors.New("flags --bandwidth and --bwlimit set the same limit; give only one of them")
	case f.rclone.checksum && f.Compare != "" && f.Compare != "checksum":
		return fmt.Errorf("flag --checksum conflicts with --compare %.100s; give only one of them", f.Compare)
	}
	return nil
}

// unitWarnings returns a warning for each size that is easy to misread, because --min-size has
// Brigade's units and --max-size has rclone's.
func (f *JobFlags) unitWarnings() (notes []conf.Note) {
	p := &f.filters
	if bareNumber.MatchString(p.maxSize.given) && p.maxSize.text != "0" {
		notes = append(notes, conf.Note{Key: "--max-size",
			Text: fmt.Sprintf("%s means %[1]s KiB, as in rclone; write %[1]sK to confirm this, or %[1]sB for bytes", p.maxSize.given)})
	}
	// Scripts for import predate the rclone flags, and do not expect rclone's units.
	if p.cmd == nil || p.cmd.Name() == "import" && p.maxSize.text == "" {
		return notes
	}
	ours, err := conf.ParseSize(f.MinSize)
	if theirs, _ := convertSize(f.MinSize); err == nil && theirs != strconv.FormatInt(ours, 10) {
		notes = append(notes, conf.Note{Key: "--min-size",
			Text: fmt.Sprintf("%s means %d bytes, but %s in rclone; write the unit in full, such as B, KiB, MB or MiB", f.MinSize, ours, theirs)})
	}
	return notes
}

// RegisterTransfers adds --transfers, which is rclone's name for --concurrency and sets the same
// variable. The command must call CheckTransfers.
func RegisterTransfers(fs *pflag.FlagSet) {
	fs.Var(fs.Lookup("concurrency").Value, "transfers", "same as --concurrency `N`")
	fs.Lookup("transfers").DefValue = "0" // the help of --concurrency shows the default
}

// CheckTransfers returns an error if both --concurrency and --transfers were given. The function
// changed reports whether a flag was given, and may be nil.
func CheckTransfers(changed func(flag string) bool) error {
	if changed != nil && changed("concurrency") && changed("transfers") {
		return exitcode.UsageError(errors.New("flags --concurrency and --transfers set the same limit; give only one of them"))
	}
	return nil
}
