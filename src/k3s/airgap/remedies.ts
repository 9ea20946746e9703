import { quote } from '../../core/shell.ts';
import type { SelinuxTarget } from '../rules/selinux-source.ts';
import type { K3sArch } from '../rules/version.ts';

/** What solves a problem of airgap_dir or of the node that it serves. */
export type Remedy =
  | 'fill'
  | 'add-version'
  | 'add-architecture'
  | 'pull-files'
  | 'remove-files'
  | 'free-space'
  | 'allow-reboot';

export interface AirgapProblem {
  readonly reason: string;
  readonly remedy: Remedy;
}

/** The arguments of the `fleet airgap pull` that completes airgap_dir. */
export interface CompletingPull {
  readonly versions: readonly string[];
  readonly architectures: readonly K3sArch[];
  readonly selinux?: SelinuxTarget | undefined;
}

/** What airgap_dir lacks for the k3s version of a node. */
export interface UnservedHost {
  readonly airgapDir: string;
  readonly host: string;
  readonly version: string;
  readonly arch: K3sArch;
  readonly problems: readonly AirgapProblem[];
  readonly pull: CompletingPull;
}

/** One sentence for each remedy. All downloads share one command, which comes last so that it can be copied. */
export function remedyText({ airgapDir, host, version, arch, problems, pull }: UnservedHost): string {
  const needed = (texts: Partial<Record<Remedy, string>>): readonly string[] =>
    [...new Set(problems.map(({ remedy }) => remedy))].flatMap((remedy) => texts[remedy] ?? []);
  const [download] = needed({
    fill: 'Fill the empty directory',
    'add-version': `Add ${version}`,
    'add-architecture': `Add ${arch}`,
    'pull-files': 'Download the missing or damaged files',
  });
  const selinux = pull.selinux === undefined ? '' : ` --selinux ${pull.selinux}`;
  const command = `fleet airgap pull --version ${pull.versions.join(',')} --arch ${pull.architectures.join(',')}${selinux} --out ${quote(airgapDir)}`;
  return [
    ...needed({
      'remove-files': 'Move the files that the bundle does not list out of airgap_dir.',
      'free-space': `Free disk space on ${host}.`,
      'allow-reboot': `Set allow_reboot: true for ${host}.`,
    }),
    ...(download === undefined ? [] : [`${download} on a machine with internet access: ${command}`]),
  ].join(' ');
}
