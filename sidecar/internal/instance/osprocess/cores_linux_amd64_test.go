package osprocess

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

func TestCPULimitsOfCgroups(t *testing.T) {
	forEachLayout(t, func(t *testing.T, l layout, reader *exec.Cmd) {
		runOnManyCores(t, reader)
		if got := reportOf(t).Subtasks; got != l.cores {
			t.Errorf("the default parallelism is %d, want %d", got, l.cores)
		}
	})
}

// runOnManyCores makes the Go runtime of a process count machineCores. The runtime never lowers
// GOMAXPROCS below 2, so no limit would show on a machine with two cores. The runtime counts the
// cores with a system call, whose result only a tracer can replace.
func runOnManyCores(t *testing.T, process *exec.Cmd) {
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	process.SysProcAttr = &syscall.SysProcAttr{Ptrace: true}
	process.Env = append(process.Env, "GODEBUG=updatemaxprocs=0") // or it counts again after the detach
	must(t, process.Start())
	pid := process.Process.Pid

	for {
		_, err := syscall.Wait4(pid, nil, 0, nil)
		must(t, err)
		var call syscall.PtraceRegs
		must(t, syscall.PtraceGetRegs(pid, &call))
		size := int64(call.Rax) // negative until the call returns
		if call.Orig_rax == syscall.SYS_SCHED_GETAFFINITY && size > 0 {
			mask := make([]byte, size)
			for core := range machineCores {
				mask[core/8] |= 1 << (core % 8)
			}
			_, err = syscall.PtracePokeData(pid, uintptr(call.Rdx), mask)
			must(t, err)
			break
		}
		must(t, syscall.PtraceSyscall(pid, 0))
	}
	must(t, syscall.PtraceDetach(pid))
	must(t, process.Wait())
}
