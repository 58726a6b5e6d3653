// Package proc reads the CPU time and the memory of processes on Linux. It also pins processes
// to cores, and profiles them.
package proc

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// The system under test has a core to itself. The broker and the benchmark's own work, such as
// generating load and taking measurements, share the other.
const (
	SystemCore = "0"
	BrokerCore = "1"
	AllCores   = "0,1"
)

// Pin confines a process, with all its threads, to cores.
func Pin(ctx context.Context, pid int, cores string) error {
	if out, err := exec.CommandContext(ctx, "taskset", "-acp", cores, strconv.Itoa(pid)).CombinedOutput(); err != nil {
		return fmt.Errorf("pin process %d to cores %s: %w: %s", pid, cores, err, bytes.TrimSpace(out))
	}
	return nil
}

// ticks is the number of clock ticks per second in /proc.
const ticks = 100

// Used returns the CPU time of a process in seconds. running is false if the process has exited.
func Used(pid int) (seconds float64, running bool) {
	return usedBy(fmt.Sprintf("/proc/%d", pid))
}

// usedBy is Used for the directory of a process or a thread.
func usedBy(dir string) (seconds float64, running bool) {
	f := statFields(dir)
	if f == nil {
		return 0, false
	}
	return sum(f[ownTimes : ownTimes+2]), f[state] != "Z" // Z is a process that has exited
}

// These are indexes into the result of statFields; see proc_pid_stat(5). ownTimes and reapedTimes
// each have a user time, which the system time follows.
const (
	state       = 0
	parentID    = 1
	ownTimes    = 11
	reapedTimes = 13
)

// statFields returns the fields of the file stat in a directory, or nil if that has no process. It
// starts after the command name, which is in parentheses and may have spaces.
func statFields(dir string) []string {
	stat, err := os.ReadFile(dir + "/stat")
	if err != nil {
		return nil
	}
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}

// times returns the times summed over all CPUs, in the order of proc_stat(5): user, nice, system,
// idle, iowait, irq, softirq, steal.
func times() []string {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return make([]string, 8)
	}
	return strings.Fields(string(stat[:bytes.IndexByte(stat, '\n')]))[1:]
}

// Busy returns the CPU time of the whole machine in seconds: user, nice, system, irq and softirq.
func Busy() float64 {
	t := times()
	return sum(t[:3]) + sum(t[5:7])
}

// Stolen returns the steal time in seconds: how long the host has kept this virtual machine's CPUs
// waiting.
func Stolen() float64 { return sum(times()[7:8]) }

// sum adds up fields that count clock ticks, and returns seconds.
func sum(fields []string) (seconds float64) {
	for _, s := range fields {
		v, _ := strconv.ParseFloat(s, 64) // the kernel writes numbers
		seconds += v / ticks
	}
	return seconds
}

// PeakMB returns the peak resident memory of a process, including native memory.
func PeakMB(pid int) float64 { return megabytes(pid, "VmHWM:") }

// ResidentMB returns the memory of a process that is resident now.
func ResidentMB(pid int) float64 { return megabytes(pid, "VmRSS:") }

func megabytes(pid int, field string) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // missing if the process has exited
	return Kilobytes(status, field) * 1024 / 1e6
}

// Kilobytes returns the value of a memory field, such as "VmHWM:", in the text of a /proc file.
func Kilobytes(text []byte, field string) float64 {
	for l := range strings.Lines(string(text)) {
		if v, ok := strings.CutPrefix(l, field); ok {
			kb, _ := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(v), "kB")), 64)
			return kb
		}
	}
	return 0
}

// Machine describes the processors, the memory and the kernel of this machine.
func Machine() string {
	cpu, _ := os.ReadFile("/proc/cpuinfo")
	model := "unknown processor"
	for l := range strings.Lines(string(cpu)) {
		if name, v, ok := strings.Cut(l, ":"); ok && strings.TrimSpace(name) == "model name" {
			model = strings.TrimSpace(v)
		}
	}
	memory, _ := os.ReadFile("/proc/meminfo")
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	return fmt.Sprintf("%d cores (%s), %.0f GB, Linux %s",
		strings.Count(string(cpu), "processor\t"), model, Kilobytes(memory, "MemTotal:")*1024/1e9,
		bytes.TrimSpace(kernel))
}
