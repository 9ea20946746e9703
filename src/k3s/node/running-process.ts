import type { Notice } from '../../engine/step.ts';
import type { InstalledBinary } from '../facts/binary.ts';
import type { Installation } from '../facts/installation.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { installedUnit } from '../node-view/effective-unit.ts';
import { readsOtherConfig } from '../node-view/host-settings.ts';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import { binaryPath } from '../rules/paths.ts';
import { readFlags, switches } from '../rules/read-flags.ts';
import { compareVersions, parseVersion } from '../rules/version.ts';
import { restartPending } from './error-codes.ts';

/**
 * Compares the running k3s with its files where timestamps show nothing: after a file was deleted, or replaced with an older one.
 * The Node is the source, because k3s executes an unpacked program and erases its arguments in /proc.
 */

/** Whether a restart would change the version. */
export function runsOtherVersion(own: K3sNode, { version }: InstalledBinary, there: Installation): boolean {
  const running = parseVersion(own.version);
  if (running === undefined || version === undefined) return false;
  return compareVersions(running, version) !== 0 && installedUnit(there).program === binaryPath;
}

/** The flags and config files with which k3s last started; `undefined` if its Node does not show them. */
export function reportedSettings({ args }: K3sNode): SettingSources | undefined {
  const joined = args && withJoinedSwitches(args.slice(1));
  return joined === undefined || readFlags(joined).ignored.length > 0
    ? undefined
    : { args: joined, env: new Map(), configs: [] };
}

/** Only a warning, because k3s updates the annotation some time after a start: a restart could not be verified by it. */
export function staleFlagsNotice(host: string, own: K3sNode, onDisk: SettingSources): Notice | undefined {
  const running = reportedSettings(own);
  if (running === undefined || readsOtherConfig(onDisk)) return undefined;
  const names = new Set(
    [running, onDisk].flatMap(({ args }) => readFlags(args).flags.map(({ name }) => name)),
  );
  const stale = [...names].filter((name) => {
    if (isSet(name, running) !== isSet(name, onDisk)) return true;
    // k3s converts values of config files and masks secrets, and systemd substitutes specifiers and escapes.
    if (isSet(name, { args: [], configs: onDisk.configs })) return false;
    const [before = '', now = ''] = [running, onDisk].map((sources) => effectiveSetting(name, sources));
    return before !== now && before !== '********' && !/[%$\\]/.test(now);
  });
  if (stale.length === 0) return undefined;
  return restartPending({ host, flags: stale });
}

/** The annotation has `--debug=true` as two words. */
function withJoinedSwitches(args: readonly string[]): readonly string[] {
  const hasValue = (at: number): boolean =>
    switches.has(/^--?(.*)/.exec(args[at] ?? '')?.[1] ?? '') && /^\w/.test(args[at + 1] ?? '');
  return args.flatMap((arg, at) => (hasValue(at - 1) ? [] : hasValue(at) ? `${arg}=${args[at + 1]}` : arg));
}
