import type { HostView } from '../../engine/step.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';

/** The last version of `fleet upgrade`, which may go through others first. Only its first plan is confirmed. */
export function finalRelease({ vars }: HostView, next: K3sVersion): K3sVersion {
  return parseVersion(String(vars.get('upgrade_target') ?? '')) ?? next;
}
