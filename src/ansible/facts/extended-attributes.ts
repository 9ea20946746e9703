import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';

/** The file that `attributes` and the SELinux arguments of a step apply to. */
export interface AttributeTarget {
  readonly path: string;
  /** If `path` is a directory, the target is this file in it. */
  readonly name?: string;
  readonly follow: boolean;
  readonly recurse: boolean;
}

export interface ExtendedAttributes {
  /** The letters of lsattr(1); `undefined` if the file is missing, or lsattr cannot read it. */
  readonly flags: string | undefined;
  /** The distinct SELinux contexts, `user:role:type:level`; `undefined` if SELinux is disabled. */
  readonly contexts: readonly string[] | undefined;
}

/** Sets `$p` to the target. */
export function targetScript({ path, name, follow }: AttributeTarget): ShellScript {
  return lines(
    sh`p=${path}`,
    ...(name === undefined ? [] : [sh`[ ! -d "$p" ] || p=$p/${name}`]),
    ...(follow ? [sh`[ ! -e "$p" ] || p=$(readlink -f -- "$p")`] : []),
  );
}

/** Source: `lsattr`, /sys/fs/selinux, `stat -c %C`. */
export function extendedAttributes(target: AttributeTarget): Fact<ExtendedAttributes> {
  const { path, name, follow, recurse } = target;
  return {
    key: `content:${path}#extended ${JSON.stringify([name, follow, recurse])}`,
    sh: lines(
      targetScript(target),
      sh`lsattr -d -- "$p" 2>/dev/null | sed -n '1s/^/flags /p'`,
      sh`if [ -e /sys/fs/selinux/enforce ]; then echo 'selinux enabled'`,
      sh`  find "$p" ${recurse ? [] : ['-prune']} -exec stat -c 'context %C' {} + 2>/dev/null | sort -u`,
      sh`fi`,
    ),
    parse: ({ stdout }) => ({
      flags: linesOf(stdout, 'flags')[0]?.replace(/ .*|-/g, ''),
      contexts: linesOf(stdout, 'selinux').length === 0 ? undefined : linesOf(stdout, 'context'),
    }),
  };
}
