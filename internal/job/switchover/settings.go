package switchover

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/api/client"
)

// The late settings and the users are installed before the hold, and have no events. An attempt
// therefore reads them before it installs them, and again during the hold.

var errSettingsChanged = errors.New("bucket settings or users changed at the source during the attempt")

// noteSettings records the settings that the attempt is about to install.
func (s *Switch) noteSettings(ctx context.Context) error {
	found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateSettings})
	if err != nil {
		return err
	}
	s.settings = found.Settings
	return nil
}

// checkSettings returns errSettingsChanged if the source has changed since noteSettings.
func (s *Switch) checkSettings(ctx context.Context) error {
	found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateSettings})
	if err == nil && found.Settings != s.settings {
		return errSettingsChanged
	}
	return err
}
