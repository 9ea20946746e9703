import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { withSbin } from './sbin.ts';

export interface AppArmor {
  /** The kernel enforces profiles and the host can load profiles, which a container cannot. */
  readonly enabled: boolean;
  /** `apparmor_parser` is installed. If profiles are enforced, containerd needs it to start containers. */
  readonly parser: boolean;
}

const isOn = sh`read -r on 2>/dev/null </sys/module/apparmor/parameters/enabled && [ "$on" = Y ] && [ ! -e /run/systemd/container ] && [ ! -e /.dockerenv ]`;

/** A shell condition: the host needs the parser and lacks it. */
export const lacksAppArmorParser = sh`${isOn} && [ ! -x /usr/sbin/apparmor_parser ] && [ ! -x /sbin/apparmor_parser ] && [ ! -x /usr/bin/apparmor_parser ]`;

/** Source: /sys/module/apparmor, /run/systemd/container, the PATH. */
export const appArmor: Fact<AppArmor> = {
  key: 'package:apparmor-parser',
  sh: sh`if ${isOn}; then echo on; else echo off; fi
${withSbin}
if command -v apparmor_parser >/dev/null 2>&1; then echo parser; fi; true`,
  parse: ({ stdout }) => ({ enabled: stdout.startsWith('on'), parser: /^parser$/m.test(stdout) }),
};
