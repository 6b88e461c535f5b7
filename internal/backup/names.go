package backup

import "github.com/quorate/quorate/internal/backup/setting"

// Names are those of the settings, for messages.
type Names = setting.Names
