import { sh } from '../core/shell.ts';
import { privilegeArguments, withMostPrivileges } from './container-rights.ts';
import { docker, runIn } from './docker.ts';
import { inotifyInstances } from './machine-container.ts';

/** An empty volume whose label holds a `RaisedLimit`: all clusters share the limit, so the record must outlive each of them. */
const recordVolume = 'fleet-try-inotify-limit';
const recordLabel = 'fleet-try.inotify';

interface RaisedLimit {
  readonly before: string;
  /** A reboot of Docker's host resets the limit, which makes the record obsolete. */
  readonly bootId: string;
  /** For a container that can restore the limit when no machine is left. */
  readonly image: string;
}

const { file, enough } = inotifyInstances;
const bootIdFile = '/proc/sys/kernel/random/boot_id';

/** Raises the kernel's limit for inotify instances, if it is too low for several machines. Returns the previous limit. */
export async function raiseInotifyLimit(container: string): Promise<string | undefined> {
  // A machine hides the host's boot id, which a new mount of /proc shows.
  const script = sh`limit=$(cat ${file}); [ "$limit" -lt ${enough} ] || exit 0
echo ${enough} > ${file} && echo "$limit $(unshare --mount-proc cat ${bootIdFile})"`;
  const [before = '', bootId = ''] = (await runIn(container, 'raise the inotify limit', script)).split(' ');
  if (before === '') return undefined;
  const image = await docker(['container', 'inspect', '--format', '{{.Image}}', container]);
  const record: RaisedLimit = { before, bootId, image };
  await docker(['volume', 'rm', '--force', recordVolume]);
  await docker(['volume', 'create', '--label', `${recordLabel}=${JSON.stringify(record)}`, recordVolume]);
  return before;
}

/** Restores the limit, unless something else has changed it since. Returns a note for the user, if there is one. */
export async function restoreInotifyLimit(): Promise<string | undefined> {
  const format = `{{.Label "${recordLabel}"}}`;
  const label = await docker(['volume', 'ls', '--filter', `label=${recordLabel}`, '--format', format]);
  if (label === '') return undefined;
  const { before, bootId, image }: RaisedLimit = JSON.parse(label);
  const script = sh`[ "$(cat ${bootIdFile})" = ${bootId} ] && [ "$(cat ${file})" = ${enough} ] || exit 0
echo ${before} > ${file} && echo restored`;
  const note = await withMostPrivileges((rights) =>
    docker([
      ...['run', '--rm', '--pull', 'never', '--network', 'none', ...privilegeArguments(rights)],
      ...['--entrypoint', 'sh', image, '-c', script.text],
    ]),
  ).then(
    (output) => (output === '' ? undefined : `${inotifyParameter} of this machine is ${before} again.`),
    () =>
      `${inotifyParameter} of this machine could not be restored. Reboot, or run: sudo sysctl -w ${inotifyParameter}=${before}`,
  );
  await docker(['volume', 'rm', '--force', recordVolume]);
  return note;
}

export const inotifyParameter = 'fs.inotify.max_user_instances';
