package osstransfer

import (
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
)

// Settings is what ts.cfg says.
type Settings struct {
	MaxWorkers, MaxMasters string // "" where not said
	From, Password, To     string
	Notes                  []conf.Note
}

// ReadSettings reads ts.cfg.
func ReadSettings(name string, data []byte) (Settings, error) {
	r, err := conf.NewForeignReader(Tool, name, data, SettingKeys())
	if err != nil {
		return Settings{}, err
	}
	number := func(key string) string {
		if n := r.Count(key, 0); n > 0 {
			return strconv.FormatInt(n, 10)
		}
		return ""
	}
	s := Settings{MaxWorkers: number("max-worker-num"), MaxMasters: number("max-master-num")}
	from, to, swapped, err := conf.OldMail(r.Text("msg_from"), r.Text("msg_to"))
	if err != nil {
		r.Fail("msg_to", "has a password, and so has msg_from", "an address; only the sender needs a password")
	}
	if swapped {
		r.Note("msg_to", "has a password, and is taken for the sender; msg_from for the receiver")
	}
	s.From, s.Password, _ = strings.Cut(from, ":")
	s.To = to
	f, err := r.Done()
	if err != nil {
		return Settings{}, err
	}
	s.Notes = f.Notes
	return s, nil
}
