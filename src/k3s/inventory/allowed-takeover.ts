import type { Host } from '../../engine/fleet.ts';
import { settingOf } from './variables.ts';

/** Whether `allow_takeover` accepts this harm. */
export function allowsTakeover(
  host: Pick<Host, 'name' | 'vars'>,
  what: 'settings' | 'ports' | 'agent' | 'gateway-crds',
): boolean {
  return settingOf(host, 'allow_takeover').includes(what);
}
