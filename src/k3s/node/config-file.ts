import { relative } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { type DesiredFile, type FileTarget, planFileWrite } from '../../ansible/steps/file-write.ts';
import { reveal } from '../../core/secrets/secret.ts';
import type { Diff, Plan, ShortDiff } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { withNewer } from '../facts/in-use.ts';
import { configOf, maskedConfig, secretKeys, withoutSecrets } from '../rules/config-text.ts';
import { configFolder } from '../rules/paths.ts';
import { changedSecret } from './shown-settings.ts';

/** A config file, and the service that reads it when it starts. */
export interface ConfigFileObserved extends FileTarget {
  readonly inUse: InUse;
}

/** The path below /etc/rancher/k3s, which plans use as the file's name. */
export function configName(path: string): string {
  return relative(configFolder, path);
}

/**
 * Writes a config file that only root can read, and hides the secrets in its diff. A symlink stays. The service must restart to read
 * the file.
 * @param keepsAccess an existing file keeps its mode and owner
 */
export function landConfigFile<Observed extends ConfigFileObserved>(
  observed: Observed,
  desired: Pick<DesiredFile, 'path' | 'content'>,
  keepsAccess = false,
): Plan<Observed> {
  const landed = planFileWrite(observed, {
    ...desired,
    ...(keepsAccess && observed.file.followed !== undefined
      ? {}
      : { mode: '0600', owner: 'root', group: 'root' }),
    follow: true,
    makeParents: true,
    confidential: true,
  });
  if (landed.verdict !== 'change') return landed;
  const content = desired.content;
  const after =
    content instanceof Uint8Array || (typeof content === 'object' && 'upload' in content)
      ? undefined
      : reveal(content);
  const diff: Diff = {
    subject: desired.path,
    before: observed.content.text === undefined ? undefined : withoutSecrets(observed.content.text),
    after: after === undefined ? undefined : withoutSecrets(after),
  };
  // Only its mode or owner changes, which k3s does not read.
  if (observed.file.followed?.type === 'file' && after !== undefined && observed.content.text === after)
    return { ...landed, does: [`set the owner and mode of ${configName(desired.path)}`] } as Plan<Observed>;
  return {
    ...landed,
    diff: diff.before === diff.after ? (landed.diff ?? []) : [diff],
    shortDiff: configKeysDiff(desired.path, observed.content.text, after),
    after: { ...landed.after, inUse: withNewer(observed.inUse, desired.path) } as Partial<Observed>,
  };
}

/** The keys of a config file that change. A secret that is replaced by another is named. */
export function configKeysDiff(
  path: string,
  before: string | undefined,
  after: string | undefined,
): readonly ShortDiff[] {
  const [old, desired] = [before, after].map((text) => (text === undefined ? undefined : maskedConfig(text)));
  if (typeof old === 'object' || typeof desired === 'object') return [changedSecret(path, configName(path))];
  const [was, is] = [configOf(before), configOf(after)];
  const replaced = [...secretKeys].filter(
    (key) => key in was && key in is && !isDeepStrictEqual(was[key], is[key]),
  );
  return [
    { subject: path, syntax: 'yaml', before: old, after: desired },
    ...replaced.map((key) => changedSecret(key)),
  ];
}
