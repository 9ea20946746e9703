import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

export interface Timezone {
  /** `Europe/Berlin`; empty if none is configured. */
  readonly name: string;
  /** Whether the host has zoneinfo data for the desired zone. */
  readonly known: boolean;
  /** The content of /etc/timezone, which only Debian has; `undefined` without that file. */
  readonly noted: string | undefined;
}

/** Source: /etc/localtime, /etc/timezone, /usr/share/zoneinfo. */
export function timezone(desired: string): Fact<Timezone> {
  return {
    key: `clock:timezone ${desired}`,
    sh: sh`readlink -f /etc/localtime 2>/dev/null || echo
if [ -f ${`/usr/share/zoneinfo/${desired}`} ]; then echo yes; else echo no; fi
if [ -f /etc/timezone ]; then echo =; cat /etc/timezone; fi`,
    parse: (answer) => {
      const [link = '', known = '', mark = '', noted = ''] = answer.stdout.split('\n');
      return {
        name: /zoneinfo\/(?:posix\/|right\/)?(.+)$/.exec(link)?.[1] ?? noted.trim(),
        known: known === 'yes',
        noted: mark === '=' ? noted.trim() : undefined,
      };
    },
  };
}
