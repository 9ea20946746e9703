import { noContent, noFile, sha256Of, touchesOfPath } from '../../ansible/facts/file.ts';
import { fileTargetQueries } from '../../ansible/steps/file-write.ts';
import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { type Change, change, type Diff, type Plan, type Unchanged, unchanged } from '../../engine/step.ts';
import { withNewer } from '../facts/in-use.ts';
import { configPartsFolder } from '../facts/kept.ts';
import { isWritten, type WrittenFiles, withWritten, writtenFiles } from '../facts/written-files.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askService } from '../node-view/queries.ts';
import { meansTheSame, withoutSecrets } from '../rules/config-text.ts';
import { type ConfigFileObserved, configKeysDiff, configName, landConfigFile } from './config-file.ts';
import { recordWritten } from './written-record.ts';

/**
 * A config file whose content comes from an inventory variable, such as registries.yaml, and the record of the files that fleet
 * wrote.
 */
export interface OwnedFileObserved extends ConfigFileObserved {
  readonly written: WrittenFiles;
}

export function ownedFileQueries(path: string, node: K3sNodeView) {
  return { ...fileTargetQueries(path), inUse: askService(node), written: ask(writtenFiles) };
}

/**
 * Plans a config file with the content of an inventory variable. If the variable is unset, a file that fleet wrote is removed; an
 * unmanaged file is left alone.
 * @param variable its name, for messages: `registries_config_yaml`
 */
export function planManagedFile<Observed extends OwnedFileObserved>(
  observed: Observed,
  {
    path,
    text,
    variable,
    keepsAccess,
  }: {
    readonly path: string;
    readonly text: string | undefined;
    readonly variable: string;
    readonly keepsAccess?: boolean;
  },
): Plan<Observed> {
  if (text === undefined || text.trim() === '') return withoutText(observed, path, variable);
  const content = text.endsWith('\n') ? text : `${text}\n`;
  const landed = withoutNeedlessRestart(
    landConfigFile<Observed>(observed, { path, content }, keepsAccess),
    observed,
    path,
    content,
  );
  if (landed.verdict === 'refuse') return landed;
  const sha256 = sha256Of(content);
  if (isWritten(observed.written, path, sha256)) return landed;
  const written = withWritten(observed.written, [{ path, sha256 }]);
  if (landed.verdict === 'unchanged') {
    return change(`${landed.because}; fleet records the file as managed`, recordWritten(written), {
      does: [`record ${configName(path)} as managed`],
      changesNothing: true,
      after: { written } as Partial<Observed>,
    });
  }
  // Recorded first, so that an interrupted run leaves no file that fleet does not know.
  return {
    ...landed,
    actions: [...recordWritten(written), ...landed.actions],
    after: { ...landed.after, written } as Partial<Observed>,
  };
}

/** A file that only changes in comments or formatting is dated before the start of k3s, because a newer one causes a restart. */
function withoutNeedlessRestart<Observed extends OwnedFileObserved>(
  plan: Plan<Observed>,
  { inUse, content: { text: before } }: Observed,
  path: string,
  after: string,
): Plan<Observed> {
  if (plan.verdict !== 'change' || before === undefined || before === after) return plan;
  if (inUse.started === undefined || inUse.newerThanStart.includes(path) || !meansTheSame(before, after))
    return plan;
  const minuteBefore = new Date((inUse.started.at - 60) * 1000).toISOString().replace(/\D/g, '').slice(0, 12);
  return {
    ...plan,
    because: `${path} differs only in comments or formatting`,
    actions: [
      ...plan.actions,
      {
        kind: 'run',
        what: `mark ${path} as read by k3s`,
        danger: 'none',
        script: sh`TZ=UTC0 touch -t ${minuteBefore} ${path}`,
      },
    ],
    after: { ...plan.after, inUse } as Partial<Observed>,
  };
}

function withoutText<Observed extends OwnedFileObserved>(
  observed: Observed,
  path: string,
  variable: string,
): Change<Observed> | Unchanged {
  const { file, content, written, inUse } = observed;
  if (file.self === undefined) return unchanged(`${variable} is not set`);
  if (!isWritten(written, path, content.sha256))
    return unchanged(`${variable} is not set, and fleet has not written ${path}`);
  return change(`${variable} is no longer set, and fleet has written ${path}`, [removeManagedFile(path)], {
    does: [`remove ${configName(path)}`],
    diff: [
      {
        subject: path,
        before: content.text === undefined ? undefined : withoutSecrets(content.text),
        after: undefined,
      },
    ],
    shortDiff: configKeysDiff(path, content.text, undefined),
    touches: touchesOfPath(path),
    after: { file: noFile, content: noContent, inUse: withNewer(inUse, path) } as Partial<Observed>,
  });
}

export function removeManagedFile(path: string): Action {
  return {
    kind: 'run',
    what: `remove ${path}`,
    subject: dangerSubject('path', path),
    // Restarts are triggered by files newer than the service start. A removed file has no mtime, so the drop-in
    // directory is touched first.
    script: sh`mkdir -p ${configPartsFolder} && touch ${configPartsFolder} && rm -f ${path}`,
  };
}

/** For a file that may contain passwords under any key. */
export function hiddenDiff(subject: string, isRemoved: boolean): Diff {
  const hidden = '(hidden: it may contain passwords)\n';
  return isRemoved
    ? { subject, before: hidden, after: undefined }
    : { subject, before: undefined, after: hidden };
}
