import { sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { Fact } from '../../engine/fact.ts';
import { type LabelledPlaces, labelFunctions } from '../rules/labelled-paths.ts';

/** A file whose SELinux type is not the one of the policy. */
export interface WrongLabel {
  readonly path: string;
  readonly type: string;
  readonly desiredType: string;
}

/** Source: `restorecon -n`. Empty without SELinux or k3s' policy. */
export function wrongLabels(places: LabelledPlaces): Fact<readonly WrongLabel[]> {
  return {
    key: `selinux:labels:${places.k3sServerLocation}:${places.systemdDir}`,
    sh: sh`[ -e /sys/fs/selinux/enforce ] || exit 0
${labelFunctions(places)}
if has_k3s_labels; then on_stores -n -v; on_files -n -v; fi 2> /dev/null; true`,
    parse: ({ stdout }) => {
      // Before version 2.7: `restorecon reset PATH context OLD->NEW`.
      const lines = stdout.matchAll(
        /^(?:Would relabel|restorecon reset) (\/.*) (?:from|context) (\S*?)(?: to |->)(\S+)$/gm,
      );
      const labels = [...lines].map(([, path = '', from = '', to = '']): [string, WrongLabel] => [
        path,
        { path, type: typeOf(from), desiredType: typeOf(to) },
      ]);
      return [...new Map(labels).values()];
    },
  };
}

/** The type in `user:role:type:level`. */
export function typeOf(context: string): string {
  return context.split(':')[2] ?? 'unlabeled_t';
}

/** Names one path, a k3s binary if there is one, and counts the others. */
export function describeLabels(labels: readonly WrongLabel[]): string | undefined {
  const first = labels.find(({ path }) => path.endsWith('/bin/k3s')) ?? labels[0];
  if (first === undefined) return undefined;
  const more = labels.length > 1 ? ` (and ${count(labels.length - 1, 'other wrong label')})` : '';
  return `${first.path} has the SELinux label ${first.type} instead of ${first.desiredType}${more}`;
}
