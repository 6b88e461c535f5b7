package disk

import "golang.org/x/sys/windows"

// Space returns the bytes that this user can still write below a directory, and the size of its file system.
func Space(dir string) (free, total uint64, _ error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, 0, err
	}
	err = windows.GetDiskFreeSpaceEx(name, &free, &total, nil)
	return free, total, err
}
