import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { withSbin } from './sbin.ts';

/** A port or a range, with its SELinux type. */
export interface PortLabel {
  readonly type: string;
  readonly protocol: string;
  /** `22`, or `8000-8010`. */
  readonly ports: string;
}

export type SelinuxPorts =
  | { readonly all: readonly PortLabel[]; readonly local: readonly PortLabel[] }
  | { readonly isMissing: boolean; readonly error: string };

/** The labels of the policy and the local ones. Source: `semanage port -l`. */
export const selinuxPorts: Fact<SelinuxPorts> = {
  key: 'selinux:ports',
  sh: sh`${inEnglish}
${withSbin}
all=$(semanage port -l -n) && own=$(semanage port -l -n -C) || exit
printf '%s\\n' "$all" | sed 's/^/all /'
printf '%s\\n' "$own" | sed 's/^/local /'`,
  parse: ({ code, stdout, stderr }) =>
    code === 0
      ? { all: linesOf(stdout, 'all').flatMap(labelsIn), local: linesOf(stdout, 'local').flatMap(labelsIn) }
      : { isMissing: code === 127, error: stderr.trim() },
};

// ssh_port_t                     tcp      2222, 22
function labelsIn(line: string): readonly PortLabel[] {
  const [type = '', protocol = '', ...all] = line.trim().split(/[\s,]+/);
  return all.map((ports) => ({ type, protocol, ports }));
}
