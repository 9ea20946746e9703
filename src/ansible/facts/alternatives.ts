import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { inEnglish } from './english.ts';

/** A link that follows the main link of its group, such as a manual page. */
export interface Follower {
  readonly name: string;
  readonly path: string;
  /** The update-alternatives of RHEL does not print it. */
  readonly link?: string;
}

export interface Alternative {
  readonly path: string;
  readonly priority: number;
  readonly family?: string;
  readonly followers: readonly Follower[];
}

export interface LinkGroup {
  readonly isManual: boolean;
  /** The update-alternatives of RHEL does not print it. */
  readonly link?: string;
  readonly selected?: string;
  readonly alternatives: readonly Alternative[];
}

/** A group without alternatives if the name is unknown; `undefined` without the program. Source: `update-alternatives --display`. */
export function linkGroup(name: string): Fact<LinkGroup | undefined> {
  return {
    key: `package:alternatives ${name}`,
    sh: sh`${inEnglish}
if command -v update-alternatives >/dev/null; then echo =; update-alternatives --display ${name} 2>/dev/null; fi; true`,
    parse: ({ stdout }) => (stdout === '' ? undefined : parseLinkGroup(stdout)),
  };
}

function parseLinkGroup(output: string): LinkGroup {
  const links = new Map(
    [...output.matchAll(/^ +(?:slave|follower) (\S+) is (.*)/gm)].map(([, name, link]) => [name, link]),
  );
  const entries = output.matchAll(
    /^(\/.*) - (?:family (\S+) )?priority (-?\d+)((?:\n +(?:slave|follower) .*)*)/gm,
  );
  return {
    isManual: / - (?:status is )?manual/.test(output),
    link: /^ +link (?!best version |currently )\S+ is (.*)/m.exec(output)?.[1],
    selected: /^ +link currently points to (.*)/m.exec(output)?.[1],
    alternatives: [...entries].map(([, path = '', family, priority, followers = '']) => ({
      ...{ path, family, priority: Number(priority) },
      followers: [...followers.matchAll(/(\S+): (\/.*)/g)].map(([, name = '', path = '']) => ({
        name,
        path,
        link: links.get(name),
      })),
    })),
  };
}
