import { sha256Of, touchesOfPath } from '../../ansible/facts/file.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { sh } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import type { Action } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type InUse, withNewer } from '../facts/in-use.ts';
import { isWritten, type WrittenFiles, withWritten, writtenFiles } from '../facts/written-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import { configFolder, startupFilesFolder } from '../rules/paths.ts';
import { configName } from './config-file.ts';
import { type PresentFile, presentStartupFiles } from './facts/startup-files.ts';
import { hiddenDiff, removeManagedFile } from './owned-file.ts';
import { makeFolder, rootFile } from './root-files.ts';
import { recordWritten } from './written-record.ts';

interface Observed {
  readonly present: ReadonlyMap<string, PresentFile>;
  readonly written: WrittenFiles;
  readonly inUse: InUse;
}

const args = argumentsOf([], {
  prune: flag(
    'Whether to remove the files that fleet wrote and that k3s_files no longer has. Set it only after k3s_config and k3s_install: until then, the settings on the node may name these files.',
  ),
});

export const k3sStartupFilesStep = k3sStep<typeof args, Observed>({
  name: 'k3s_startup_files',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation', isAlwaysPlanned: true }, isDocumented: true },
  onlyFiles: true,
  summary: `${startupFilesFolder} contains the files of the variable k3s_files. Only root can read them.`,
  does: 'write the files of k3s_files',
  args,
  examples: ['- k3s_startup_files:\n', '- k3s_startup_files:\n    prune: true\n'],
  look: ({ prune }, host) => ({
    present: ask(presentStartupFiles),
    written: ask(writtenFiles),
    // Pruning follows k3s_install, which the plan of a new cluster cannot decide yet.
    inUse: { ...askService(k3sNode(host)), ...(prune === true && { isStable: true }) },
  }),
  plan({ present, written, inUse }, { prune = false }, host): Plan<Observed> {
    const desired = k3sNode(host).settings.k3sFiles.map((file) => ({
      ...file,
      sha256: sha256Of(file.content.reveal()),
    }));
    const paths = desired.map(({ path }) => path);
    const directory = paths.find((path) => present.get(path)?.kind === 'directory');
    if (directory !== undefined)
      return refuse(`${directory} is a directory`, 'Remove it, or give the file another name in k3s_files.');

    const isManaged = (path: string): boolean => isWritten(written, path, present.get(path)?.sha256);
    const outdated = desired.filter(
      ({ path, sha256 }) => present.get(path)?.sha256 !== sha256 || !isManaged(path),
    );
    const rewritten = outdated.map(({ path }) => path);
    const exposed = paths.filter(
      (path) => present.get(path)?.kind === 'exposed' && !rewritten.includes(path),
    );
    const removed = [...present.keys()].filter((path) => prune && !paths.includes(path) && isManaged(path));
    const record = withWritten(written, outdated);
    const [first, ...rest] = [
      // Recorded first, so that an interrupted run leaves no file that fleet does not know.
      ...(outdated.length > 0
        ? [...recordWritten(record), makeFolder(configFolder), makeFolder(startupFilesFolder, true)]
        : []),
      ...outdated.map(({ path, content }) => rootFile(path, content)),
      ...exposed.map(makePrivate),
      ...removed.map(removeManagedFile),
    ];
    if (first === undefined) return unchanged('the files of k3s_files are up to date');

    const changed = [...rewritten, ...exposed, ...removed];
    return change(`k3s_files differs from ${listed(changed)}`, [first, ...rest], {
      does: [
        ...rewritten.map((path) => `write ${configName(path)}`),
        ...exposed.map((path) => `set the owner and mode of ${configName(path)}`),
        ...removed.map((path) => `remove ${configName(path)}`),
      ],
      diff: [...rewritten, ...removed].map((path) => hiddenDiff(path, removed.includes(path))),
      shortDiff: [],
      replaces: changed.map((path) => present.get(path)?.sha256).join(),
      touches: changed.flatMap((path) => touchesOfPath(path)),
      after: {
        present: new Map([
          ...[...present].filter(([path]) => !removed.includes(path)),
          ...desired.map(({ path, sha256 }): [string, PresentFile] => [path, { kind: 'private', sha256 }]),
        ]),
        written: record,
        ...(inUse.state !== 'absent' && { inUse: withNewer(inUse, ...rewritten, ...removed) }),
      },
    });
  },
});

/** The file keeps its mtime, so k3s does not restart. */
function makePrivate(path: string): Action {
  return {
    kind: 'run',
    what: `let only root read ${path}`,
    danger: 'none',
    script: sh`chown 0:0 ${path} && chmod 0600 ${path}`,
  };
}
