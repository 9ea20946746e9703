package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// checkHost refuses a host on which k3s ends before it starts any component.
func checkHost(o *options, command string) {
	// k3s unpacks its programs to the data directory, and Go does not find a program on a noexec mount.
	dir := filepath.Join(dataDir(o), "data")
	var fs syscall.Statfs_t
	for syscall.Statfs(dir, &fs) != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	const stNoexec = 8
	if fs.Flags&stNoexec != 0 {
		fatalf("exec: \"k3s-%s\": executable file not found in $PATH", command)
	}
	name := o.str("flannel-iface")
	if name == "" {
		return
	}
	if _, err := net.InterfaceByName(name); err != nil && len(o.list("node-ip")) == 0 {
		fatalf("Error: interface %s does not have a correct global unicast ip: %v", name, err)
	} else if err != nil && o.str("flannel-backend") != "none" {
		fatalf("Error: unable to find interface %s: %v", name, err)
	}
	if found := globalIPv4(name); len(found) > 1 && len(o.list("node-ip")) == 0 {
		fatalf("Error: interface %s does not have a correct global unicast ip: multiple global unicast addresses defined for %s, please set ip from one of %v", name, name, found)
	}
}

// globalIPv4 lists the global IPv4 addresses of an interface, deprecated ones included.
func globalIPv4(name string) (found []string) {
	device, err := net.InterfaceByName(name)
	if err != nil {
		return nil
	}
	addresses, _ := device.Addrs()
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.To4() != nil && network.IP.IsGlobalUnicast() {
			found = append(found, network.IP.String())
		}
	}
	return found
}

// componentFlag is the last value that an argument such as kubelet-arg gives to a flag.
func componentFlag(o *options, name, flag string) string {
	found := ""
	for _, arg := range o.rawList(name) {
		if key, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "="); key == flag {
			found = value
		}
	}
	return found
}

// missingAuditPolicy is the error of an API server that cannot read its audit policy, or finds no rules in it.
func missingAuditPolicy(o *options) error {
	path := componentFlag(o, "kube-apiserver-arg", "audit-policy-file")
	if path == "" {
		return nil
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(dataDir(o), "server", path)
	}
	policy, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("loading audit policy file: failed to read file path %q: %v", path, err)
	}
	if strings.Contains(string(policy), "rules: []") {
		return fmt.Errorf("loading audit policy file: loaded illegal policy with 0 rules: from file %s", path)
	}
	return nil
}

// missingRuntime knows two of the runtimes that k3s detects.
func missingRuntime(o *options) error {
	name := o.str("default-runtime")
	program := map[string]string{"nvidia": "nvidia-container-runtime", "crun": "crun"}[name]
	if _, err := exec.LookPath(program); name != "" && err != nil {
		return fmt.Errorf("default runtime %s was not found", name)
	}
	return nil
}

// refusedByKubelet is the error of a kubelet that lacks /dev/kmsg, or may not set the kernel parameters that it needs.
func refusedByKubelet(o *options) error {
	if rootPrefix != "" {
		return nil // this machine's own kernel, in tests with several nodes on one machine
	}
	gates := componentFlag(o, "kubelet-arg", "feature-gates")
	if _, err := os.Stat("/dev/kmsg"); err != nil && !strings.Contains(gates, "KubeletInUserNamespace=true") {
		return fmt.Errorf("failed to create kubelet: open /dev/kmsg: no such file or directory")
	}
	if !o.bool("protect-kernel-defaults") && componentFlag(o, "kubelet-arg", "protect-kernel-defaults") != "true" {
		return nil
	}
	for _, p := range [][2]string{{"vm/overcommit_memory", "1"}, {"vm/panic_on_oom", "0"}, {"kernel/panic", "10"}, {"kernel/panic_on_oops", "1"}} {
		if actual := readTrim("/proc/sys/" + p[0]); actual != p[1] {
			return fmt.Errorf("invalid kernel flag: %s, expected value: %s, actual value: %s", p[0], p[1], actual)
		}
	}
	return nil
}
