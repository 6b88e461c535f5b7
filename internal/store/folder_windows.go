package store

import (
	"os"
	"time"

	"golang.org/x/sys/windows"
)

// arrivalOf returns the creation time of a copy, which keeps the modification time.
func arrivalOf(file *os.File) (time.Time, error) {
	var info windows.ByHandleFileInformation
	err := windows.GetFileInformationByHandle(windows.Handle(file.Fd()), &info)
	return time.Unix(0, max(info.CreationTime.Nanoseconds(), info.LastWriteTime.Nanoseconds())), err
}
