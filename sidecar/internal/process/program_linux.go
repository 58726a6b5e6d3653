package process

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// smapsAhead is less than the kernel writes of one mapping, so that it counts the pages of no other before its turn. For a heap of 1 GB that takes 10 ms.
const smapsAhead = 512

// ReleaseProgramPages gives back the memory into which the program's file was read so far. Configuration, connections and recovery touch most of that, processing
// little, which comes back at its next use: out of the page cache, where the kernel keeps the file as long as there is room. Parts that differ from the file
// stay, as those do that a linker has had relocated.
func ReleaseProgramPages() {
	program, err := os.Executable()
	if err != nil {
		return
	}
	f, err := os.Open("/proc/self/smaps")
	if err != nil {
		return
	}
	defer f.Close()
	var from, to uintptr // a part of the program, or nothing before the first one
	var readOnly bool
	lines := bufio.NewScanner(f)
	lines.Buffer(make([]byte, smapsAhead), bufio.MaxScanTokenSize)
	for lines.Scan() {
		line := lines.Text()
		var begin, end uintptr
		var rights string
		if n, _ := fmt.Sscanf(line, "%x-%x %4s", &begin, &end, &rights); n == 3 {
			ours := strings.HasSuffix(line, " "+program)
			if !ours && to > 0 {
				return // its parts lie together
			}
			if from, to = 0, 0; ours {
				from, to = begin, end
			}
			readOnly = strings.HasPrefix(rights, "r-")
			continue
		}
		if f := strings.Fields(line); to > 0 && readOnly && len(f) == 3 && f[0] == "Anonymous:" && f[1] == "0" {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED) // where it is refused nothing is lost
		}
	}
}
