import { sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { withSbin } from './sbin.ts';

/** `missing`: not loaded, not built in, and not installed. */
export type KernelModuleState = 'loaded' | 'built-in' | 'available' | 'missing';

/**
 * Whether the running kernel has a module. Containers and some kernels have no list of modules: there a module counts as
 * built in if its files in /proc exist. Source: /sys/module (only loaded modules have an initstate), modules.builtin, modprobe -n.
 */
export function kernelModule(name: string): Fact<KernelModuleState> {
  const id = name.replaceAll('-', '_');
  return ofMany({
    key: `kernel-module:${id}`,
    ofMany: { about: id, each: stateOfEach },
    parse: (answer) => {
      const state = answer.stdout.trim();
      if (state === 'loaded' || state === 'built-in' || state === 'available' || state === 'missing')
        return state;
      throw new Error(`unexpected output ${JSON.stringify(answer.stdout + answer.stderr)}`);
    },
  });
}

const stateOfEach = sh`m=$p
if [ -e "/sys/module/$m/initstate" ]; then echo loaded
elif [ -d "/sys/module/$m" ] || { [ "$m" = br_netfilter ] && [ -d /proc/sys/net/bridge ]; } || { [ "$m" = overlay ] && grep -q overlay /proc/filesystems 2>/dev/null; } || { [ "$m" = nf_conntrack ] && [ -d /proc/sys/net/netfilter ] && [ -e /proc/sys/net/netfilter/nf_conntrack_max ]; }; then echo built-in
elif cat "/lib/modules/$(uname -r)/modules.builtin" 2>/dev/null | tr - _ | grep -q "/$m\\.ko"; then echo built-in
elif ${withSbin} modprobe -n -q "$m" 2>/dev/null; then echo available
else echo missing; fi`;
