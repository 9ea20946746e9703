import { sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { markedText } from './answer-lines.ts';

/** The current value of a kernel parameter; `undefined` if the kernel does not have it. Source: /proc/sys. */
export function sysctlInUse(name: string): Fact<string | undefined> {
  return ofMany({
    key: `sysctl:${name}`,
    ofMany: {
      about: sysctlPath(name),
      each: sh`if [ -r "$p" ]; then echo =; cat "$p"; fi`,
    },
    parse: (answer) => {
      const value = markedText(answer);
      return value === undefined ? undefined : normalSysctlValue(value);
    },
  });
}

/**
 * The /proc/sys path of a parameter. The first separator in the name, dot or slash, separates directories. The other one means
 * a literal dot: `net.ipv4.conf.eth0/1.rp_filter`.
 */
export function sysctlPath(name: string): string {
  const first = /[./]/.exec(name)?.[0];
  const path = first === '/' ? name : name.replace(/[./]/g, (character) => (character === '.' ? '/' : '.'));
  return `/proc/sys/${path}`;
}

/** Collapses whitespace: the kernel separates numbers with tabs, and users write spaces. */
export function normalSysctlValue(value: string): string {
  return value.trim().split(/\s+/).join(' ');
}
