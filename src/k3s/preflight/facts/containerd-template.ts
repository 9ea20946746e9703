import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** A template for the configuration of containerd. Its text stays on the host, because it may contain passwords of registries. */
export interface ContainerdTemplate {
  readonly path: string;
  /** Whether it includes the template of k3s. */
  readonly hasBase: boolean;
  /** Whether it has a path below `data/HASH`, which belongs to one k3s release. */
  readonly hasReleasePath: boolean;
}

/** The first of these files that exists. */
export function containerdTemplate(paths: readonly string[]): Fact<ContainerdTemplate | undefined> {
  return {
    key: `k3s:containerd-template:${paths.join(':')}`,
    sh: sh`set -- ${paths}
for path; do
  [ -f "$path" ] || continue
  printf '%s\\n' "$path"
  grep -Ec '[{][{]-?[[:space:]]*template[[:space:]]+.base.[[:space:]]' "$path"
  grep -Ec '^[^#]*/data/[0-9a-f]{8,}/' "$path"
  break
done; true`,
    parse: ({ stdout }) => {
      const [path = '', bases, releasePaths] = stdout.split('\n');
      return path === ''
        ? undefined
        : { path, hasBase: Number(bases) > 0, hasReleasePath: Number(releasePaths) > 0 };
    },
  };
}
